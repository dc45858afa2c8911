// EntryCopies: copies of entries, on which steps do the same as at the primary. Their time stands still.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "redis/transactions/translation.h"

namespace dhtd::redis {

class EntryCopies {
 public:
  explicit EntryCopies(std::size_t max_value_bytes) noexcept : max_value_bytes_(max_value_bytes) {}

  void add(std::string_view key, dht::StepResult read);
  /// Begins with the present entry of `other`. Returns false, and takes the key for absent, if `other` lacks it.
  bool add_from(const EntryCopies& other, std::string_view key);
  bool has(std::string_view key) const noexcept { return copies_.contains(key); }

  /// A key that was not added is absent. Throws CommandError, and changes nothing, if a step fails.
  std::vector<dht::StepResult> run(std::span<const Step> steps);
  /// Takes the entries of `later`, which were added from this object.
  void merge(EntryCopies later);

  bool has_changes() const noexcept;
  /// True if one transaction cannot store the entries.
  bool is_too_large() const noexcept;
  /// One step for each changed entry. The steps refer to this object.
  std::vector<Step> changing_steps() const;
  /// Also has a step for each entry that was only read by `merge`d copies. All steps require the version that was read.
  std::vector<Step> guarded_steps() const;

 private:
  struct Copy {
    std::optional<dht::StoredEntry> entry{};
    dht::Version first_version = 0;
    std::uint64_t first_expiry_ms = 0;
    bool is_used = false;
    bool is_changed = false;
    bool has_new_value = false;
    bool has_new_ttl = false;

    static Copy of(std::optional<dht::StoredEntry> entry) noexcept;
    Step storing_step(std::string_view key) const noexcept;
  };

  Copy& copy_of(std::string_view key);

  std::size_t max_value_bytes_;
  std::map<std::string, Copy, std::less<>> copies_;
};

}  // namespace dhtd::redis
