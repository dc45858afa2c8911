// TreeDraws draws operations on the keys of the model. Each key grows for a while and then shrinks, so that it often
// changes between the flat form and a tree.
//
// Thread rule: one object, one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "../dice.h"
#include "tree_model.h"

namespace dht::testing::simulation {

class TreeDraws {
 public:
  /// In Redis a wrong type undoes nothing. So `for_redis` gives all keys one type, and no string outlasts its
  /// transaction. Also only the last step answers elements, and `copy` takes the place of `replace`.
  /// With `has_long_names` a few elements also fill pages of the default size, which the copies of a script have.
  TreeDraws(bool for_redis, bool has_long_names, std::uint64_t seed);

  TreeOperation draw();
  TreeStep step_on(std::size_t key, TreeStep::Kind kind) const { return {kind, key, keys_.at(key).type}; }

 private:
  struct Key {
    ValueType type = ValueType::hash;
    bool grows = true;
    bool may_be_string = false;
  };

  TreeStep draw_read(std::size_t key, bool may_answer_elements);
  TreeStep draw_edit(std::size_t key);
  void add_write(std::size_t key, std::vector<TreeStep>& steps);
  std::vector<std::string> draw_names(std::size_t most);
  std::int64_t draw_number(std::size_t most) { return static_cast<std::int64_t>(dice_.between(1, most)); }

  const bool for_redis_;
  const std::size_t padding_;  ///< a name has up to three times as many bytes
  Dice dice_;
  const std::size_t names_ = dice_.between(12, 48);
  std::array<Key, kTreeKeys> keys_{};
};

}  // namespace dht::testing::simulation
