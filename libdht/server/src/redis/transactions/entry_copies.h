// EntryCopies: copies of entries, on which steps do the same as at the primary. Their time stands still.
//
// Thread rule: use an object from one thread at a time. Objects that share entries count as one, even for const calls.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/transaction_run.h"
#include "model/tree/tree_copy.h"
#include "redis/transactions/translation.h"

namespace dhtd::redis {

struct CopyRules {
  std::size_t max_value_bytes = 0;
  bool has_trees = false;    ///< the cluster stores collections above the limit of a value
  bool is_full_oom = false;  ///< see full_collection.h
};

/// Steps have met pages of a large collection that are not read yet.
struct MissingPages : std::exception {};

class EntryCopies {
 public:
  /// What `run` does about missing pages.
  enum class Gaps : std::uint8_t {
    stop,   ///< it throws MissingPages, and changes nothing
    go_on,  ///< it guesses, so that later steps find further pages. Discard the object if it has `guesses`
  };

  using Fetch = dht::base::CopiedPages::Fetch;

  EntryCopies() = default;  ///< only for merging
  explicit EntryCopies(CopyRules rules, Gaps gaps = Gaps::stop) noexcept : rules_(rules), gaps_(gaps) {}

  const CopyRules& rules() const noexcept { return rules_; }
  void add(std::string_view key, dht::StepResult&& read);
  /// Begins with the present entry of `other`. Returns false, and takes the key for absent, if `other` lacks it.
  bool add_from(const EntryCopies& other, std::string_view key);
  bool has(std::string_view key) const noexcept { return copies_.contains(key); }
  bool has_key_that(auto matches) const {
    return std::ranges::any_of(copies_, [&](const auto& item) { return matches(std::string_view(item.first)); });
  }
  std::size_t size() const noexcept { return copies_.size(); }
  /// Of keys and values.
  std::size_t bytes() const noexcept { return bytes_; }

  /// A key that was not added is absent. Throws CommandError, and changes nothing, if a step fails.
  std::vector<dht::StepResult> run(std::span<const Step> steps, Fetch* fetch = nullptr);
  /// How many calls of `run` have lacked pages.
  std::size_t guesses() const noexcept { return guesses_; }
  /// Appends the reads of the missing pages, also of those that an object with shared entries has met.
  void take_questions(std::vector<Step>& steps);
  void take_question(std::string_view key, std::vector<Step>& steps);
  /// Returns false if the collection has changed since it was read.
  bool add_pages(const Step& question, const dht::StepResult& answer);
  /// Takes the entries of `later`, which began where those of this object have ended. Returns the memory of the
  /// changed entries, in bytes.
  std::size_t merge(const EntryCopies& later);

  /// The entry's expiry in cluster time. Nullopt if it was not read, or if a step has set another one.
  std::optional<std::chrono::milliseconds> absolute_expiry(std::string_view key) const;
  void set_absolute_expiry(std::string_view key, std::optional<std::chrono::milliseconds> expiry);

  /// The key must be known.
  bool is_changed(std::string_view key) const noexcept { return copies_.find(key)->second.is_changed; }
  bool has_changes() const noexcept { return has_changes_; }
  /// True if the changes only replace expiries of entries that had one.
  bool only_replaces_expiries() const noexcept;
  /// True if one transaction cannot store the entries.
  bool is_too_large() const noexcept;
  /// One step for each changed entry, with its events. A key that has come and gone gets a put and an erase, so that a
  /// WATCH notices it. A stored tree gets its edits, which the primary repeats. The steps refer to the entries, until
  /// the next `run` on one of them.
  std::vector<Step> changing_steps() const;
  /// Also has a step for each entry that was only read. The first step of each key requires the version that was read.
  /// A step with the changes of several merged objects has dht::base::kIsMerged.
  std::vector<Step> guarded_steps() const;
  /// Frees the values, and appends a step for each added key that only requires the version that was read.
  void reduce_to_guards(std::vector<Step>& steps);

 private:
  struct Entry;
  /// Null if the key is absent. Objects share an entry until a step changes it.
  using SharedEntry = std::shared_ptr<Entry>;

  struct Copy {
    SharedEntry entry{};
    dht::Version first_version = 0;
    std::uint64_t first_expiry_ms = 0;
    std::optional<std::chrono::milliseconds> absolute_expiry{};
    std::size_t counted_bytes = 0;
    std::string events{};  ///< see model/key_events.h
    std::string edits{};   ///< of a stored tree, as a kEditList
    bool is_added = false;
    bool is_merged = false;  ///< several objects have changed it
    bool is_changed = false;
    bool has_new_value = false;
    bool has_new_ttl = false;

    dht::Ttl ttl() const;
    Step storing_step(std::string_view key) const;
    void add_edit(std::string_view edit);
    void take_question(std::string_view key, std::vector<Step>& steps) const;
    void append_steps(std::string_view key, std::vector<Step>& steps) const;
  };

  Copy& copy_of(std::string_view key);
  void set_entry(std::string_view key, Copy& copy, SharedEntry entry) noexcept;
  void begin_with(std::string_view key, SharedEntry entry);

  std::error_code run_in_place(dht::base::TransactionRun& transaction, Copy& copy, SharedEntry& target);
  std::error_code run_steps(dht::base::TransactionRun& transaction, Fetch* fetch = nullptr);
  [[noreturn]] void refuse(dht::base::TransactionRun& transaction);
  void note_gap();
  void take_change(dht::base::KeyState& state, Copy& copy, SharedEntry entry,
                   std::span<const dht::StorageChange> changes);
  void note_edits(dht::base::TransactionRun& transaction);

  CopyRules rules_;
  Gaps gaps_ = Gaps::stop;
  std::size_t guesses_ = 0;
  std::size_t bytes_ = 0;
  bool has_changes_ = false;
  std::map<std::string, Copy, std::less<>> copies_;
};

}  // namespace dhtd::redis
