// ImportOutcomes: counts and names what an import does with each entry, and has the rules of --if and --restart-ttl.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "invocation.h"
#include "json_line.h"

namespace dht_tool {

/// What has happened to the entries of a file.
struct ImportCounts {
  std::uint64_t written = 0;
  std::uint64_t skipped = 0;  ///< the cluster's entry was kept
  std::uint64_t ended = 0;
  std::uint64_t refused = 0;  ///< too large, or not allowed for the token
  std::string first_refusal;
  std::uint64_t different = 0;               ///< the part of `skipped` that has another value in the cluster
  std::vector<std::string> first_different;  ///< a few of these keys, for people
  std::string changes;                       ///< the lines of one batch for the standard output
  /// The file is an export of this cluster. Otherwise an entry of an earlier import looks newer than it is.
  bool are_versions_comparable = false;
  // Only for --dry-run. These two are parts of `written`.
  std::uint64_t created = 0;
  std::uint64_t same = 0;  ///< the cluster's entry has this value already

  std::uint64_t total() const noexcept { return written + skipped + ended + refused; }
  void add(const ImportCounts& other);
};

/// What the cluster has under a key of the file.
struct PresentEntry {
  std::uint64_t version = 0;  ///< zero if the key is absent, or has an incomplete collection
  bool has_ttl = false;
  bool has_same_value = false;
};

/// For an answer to `get` or `describe`. Does not compare the value.
PresentEntry present_entry_in(const JsonLine& answer, std::string_view line);
/// True if a read has failed because the collection is too large, incomplete or corrupt. `describe` still works then.
bool is_error_of_collection(const JsonLine& answer, std::string_view line);

class ImportOutcomes {
 public:
  /// `call` must outlive this object.
  explicit ImportOutcomes(const Invocation& call) noexcept : call_(call) {}

  /// Of the entries that follow.
  void set_database(std::optional<unsigned> database) noexcept { database_ = database; }
  std::optional<unsigned> database() const noexcept { return database_; }
  ImportCounts take_counts() { return std::exchange(counts_, {}); }

  bool may_write(const JsonLine& entry, const PresentEntry& present) const noexcept;
  bool has_expired(const JsonLine& entry, std::int64_t now_ms) const;
  /// Appends the fields of a request that creates or replaces the entry: its TTL, and the condition.
  void append_ttl_and_condition(std::string& request, const JsonLine& entry, std::uint64_t present_version,
                                std::int64_t now_ms) const;

  // Each entry gets one of these calls.
  void count_written() noexcept { ++counts_.written; }
  void count_expired(std::uint64_t entries) noexcept { counts_.ended += entries; }
  /// For --dry-run.
  void foresee(const JsonLine& entry, const PresentEntry& present);
  void skip(const JsonLine& entry, const PresentEntry& present);
  void refuse(const JsonLine& entry, std::string_view reason);

 private:
  /// Returns nullopt for the keys that the nodes keep for themselves.
  std::optional<std::string> shown_key(const JsonLine& entry) const;
  void list_key(std::string_view outcome, const JsonLine& entry);
  double seconds_left(const JsonLine& entry, std::int64_t now_ms) const;

  const Invocation& call_;
  std::optional<unsigned> database_;
  ImportCounts counts_;
};

}  // namespace dht_tool
