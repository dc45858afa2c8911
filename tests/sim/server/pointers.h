// Pointers: a key names one of three cells, and only that cell is "live". Clients move the pointer with MSET, while
// scripts follow it. A script reads the cell later than the pointer, and must still never see another value.
#pragma once

#include <string>
#include <vector>

#include "client.h"

namespace sim::server {

class Pointers {
 public:
  Pointers(Observations& seen, std::uint64_t seed);

  /// The first two clients move the pointer, and the others follow it.
  void begin_race(const std::vector<Client*>& clients);

 private:
  // Each sends `count` requests, one after the other.
  void move(Client& client, const std::string& pointer, unsigned count);
  void follow(Client& client, const std::string& pointer, unsigned count);

  Words draw_move(const std::string& pointer);

  Observations& seen_;
  Dice dice_;
  std::size_t races_ = 0;
};

}  // namespace sim::server
