// PagedTable: prints a table whose rows arrive by pages. The titles are printed once, and no column shrinks.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "output.h"

namespace dht_tool {

class PagedTable {
 public:
  explicit PagedTable(std::vector<std::string> titles) : titles_(std::move(titles)) {}

  void print(TableRows rows);

 private:
  std::vector<std::string> titles_;  ///< padded to the widths of the last page
  bool has_printed_titles_ = false;
};

}  // namespace dht_tool
