// ExportScope: the keys that an export or a snapshot has, as the request and its token choose them.
//
// Thread rule: constant once it is made. The request's account must outlive it.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "access/account.h"
#include "http/request.h"
#include "routes/entries/entry_listing.h"
#include "routes/parameter_reader.h"

namespace dhtd {

class ExportScope {
 public:
  /// Reads the last parameters of the request.
  ExportScope(ParameterReader& reader, const http::Limits& limits, const http::Request& request)
      : account_(*request.account), prefix_(read_prefix(reader, limits)) {
    // If the token limits the keys, the header must say so.
    if (account_.token().prefix.starts_with(prefix_)) prefix_ = account_.token().prefix;
    const bool covers_all = reader.flag("all_databases", /*by_default=*/true);
    if (covers_all && !prefix_.empty()) all_databases_ = account_.make_all_databases_table();
    reader.refuse_others();
  }

  dht::Table& table() const noexcept { return all_databases_ ? *all_databases_ : account_.table(); }
  const std::string& prefix() const noexcept { return prefix_; }
  /// The JSON that follows the prefix in the header.
  std::string_view header_fields() const noexcept { return all_databases_ ? R"(,"all_databases":true)" : ""; }

 private:
  access::Account& account_;
  std::string prefix_;
  std::unique_ptr<dht::Table> all_databases_;
};

}  // namespace dhtd
