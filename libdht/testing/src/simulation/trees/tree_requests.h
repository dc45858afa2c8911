// Sends a TreeOperation to a Table, and gives its result the form of the model's answer.
//
// Thread rule: that of the timeline.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/table.h>

#include "tree_model.h"

namespace dht::testing::simulation {

/// None is a prefix of another key.
using TreeKeyNames = std::array<std::string, kTreeKeys>;

/// What a read or an event has shown of one version of a key.
struct TreeSight {
  std::string key{};
  Version version = 0;  ///< zero if the key is absent
  std::uint64_t size = 0;
  std::optional<std::string> elements{};  ///< as in the model; nullopt for a summary
};
TreeSight sight_of_tree(std::string key, const std::optional<Entry>& entry);

struct TreeAnswer {
  std::error_code error{};  ///< never Errc::wrong_type, which is an answer
  std::string text{};
  std::vector<TreeSight> sights{};
  std::map<std::size_t, Version> versions{};  ///< by the index of the key, after a transaction
};

/// An operation of one step is a plain get, put or erase if there is such a call.
void send_tree_operation(Table& table, const TreeKeyNames& keys, const TreeOperation& operation,
                         std::chrono::milliseconds deadline, Function<void(TreeAnswer)> handler);
/// Runs each step on the copies of a `dht::transact`. It blocks.
TreeAnswer run_tree_operation_on_copies(Table& table, const TreeKeyNames& keys, const TreeOperation& operation,
                                        std::chrono::milliseconds deadline);

}  // namespace dht::testing::simulation
