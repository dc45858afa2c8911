// The model of hashes and sets, after dht/collections.h and libdht/doc/reference/collections.md. It shares no code with
// the edits of the library. Answers are texts, so that they can be compared and shown.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/collections.h>

namespace dht::testing::simulation {

/// A value without elements is an absent key. The members of a set have empty values.
struct ModelValue {
  bool is_hash = false;
  std::map<std::string, std::string> elements{};

  auto operator<=>(const ModelValue&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
};

/// The words fit the kind, and the values of fields have less than 16 KiB: numbers in halves, or letters.
struct ModelEdit {
  std::optional<Edit::Kind> kind{};  ///< nullopt for a get, or with names for a query; never an edit of a string
  std::vector<std::string> words{};
};

struct ModelOutcome {
  ModelValue after{};
  std::string answer{};
};

/// Has several results only for `pop_members`, which may choose any members.
std::vector<ModelOutcome> outcomes_of(const ModelEdit& edit, const ModelValue& before);
bool may_change(const ModelEdit& edit) noexcept;

/// A table's answer in the form of `ModelOutcome::answer`.
std::string answer_text(std::error_code error, std::optional<std::string_view> bytes);
std::string text_of(const ModelValue& value);
std::string text_of(const ModelEdit& edit);

}  // namespace dht::testing::simulation
