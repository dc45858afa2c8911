// Hashes, sets and sorted sets. Each is one entry, with one version and one TTL, and its value has a documented form
// (reference/collections.md). Redis and HTTP clients see the same fields and members.
//
//   dht::Hash user{table, "user:7"};
//   user.put("name", "Anna");
//   user.increment("visits");
//
// The primary applies each change, so clients that change one entry at the same time need no retry. A collection can
// have any size that fits on one node. A call costs O(log n), plus the elements that it names or returns.
//
// Errors: those of Table; wrong_type; too_large (an element is over the limit of a value, or the result is over
// kMaxCollectionReadBytes: use `scan` or a smaller range); incomplete (an import has stored only a part); corrupt.
//
// Thread rule: Hash, Set and SortedSet as their table, which must outlive them. The rest are plain values and pure
// functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/element_range.h>
#include <dht/table.h>
#include <dht/transact.h>

namespace dht {

/// Lists and streams are for Redis clients. dht/queue.h has the queue.
enum class ValueType : std::uint8_t { string, hash, set, sorted_set, list, stream, queue };

/// A larger collection is stored as a tree of pages. Clients get it in the same form as a small one.
inline constexpr std::size_t kFlatCollectionBytes = 8 * 1024;
/// The most bytes that one step reads of a collection, and that one step stores as a whole collection. A higher
/// `NodeOptions::max_value_bytes` replaces both. Above them the error is Errc::too_large.
inline constexpr std::size_t kMaxCollectionReadBytes = 32 * 1024 * 1024;
inline constexpr std::size_t kMaxCollectionLoadBytes = 8 * 1024 * 1024;

/// A member of a sorted set, and its score.
using ScoredMember = std::pair<std::string, double>;

/// Every value that is no well-formed collection is a string.
ValueType type_of(std::string_view value) noexcept;

struct CollectionSummary {
  ValueType type = ValueType::hash;
  std::uint64_t size = 0;   ///< the number of elements
  std::uint64_t bytes = 0;  ///< the size of the value
  /// False if the entry has only this summary, because it comes from a call with the option `summarizes`.
  bool has_elements = true;

  bool operator==(const CollectionSummary&) const = default;
};
/// Returns nullopt if the entry is a string.
std::optional<CollectionSummary> summary_of(const Entry& entry) noexcept;
/// Returns nullopt if the value is no hash.
std::optional<std::map<std::string, std::string>> fields_of(std::string_view value);
/// Returns nullopt if the value is no set.
std::optional<std::set<std::string>> members_of(std::string_view value);
/// The members with their scores, lowest first. Returns nullopt if the value is no sorted set.
std::optional<std::vector<ScoredMember>> scores_of(std::string_view value);

/// A change of a part of a value, or a search in it, for a transaction or a call that does not block:
///
///   table.transact({Edit(Edit::Kind::put_fields, {"name", "Anna"}).on("{7}user"), TransactionStep::add("{7}n", 1)});
///
/// An absent key counts as empty, and a hash or set is erased with its last element. The step's `StepResult::value` is
/// the answer that is named below. Numbers are decimal texts, in both directions.
///
/// Errors: wrong_type; too_large (a string or one element would be over the primary's `max_value_bytes`, or the edit
/// touches too many elements: see reference/collections.md); not_an_integer (the field is no such number);
/// out_of_range; invalid_argument (the words do not fit the kind, or a string would turn into a hash or set). A Table
/// of the program's own must know `TransactionStep::Action::edit`, or pass it on.
class Edit {
 public:
  /// Each comment names the words, and then the answer. The numbers of the kinds travel between nodes.
  enum class Kind : std::uint8_t {
    put_fields,          ///< name, value, name, value...: the number of new fields
    put_absent_fields,   ///< the same, but a field that exists keeps its value
    erase_fields,        ///< names: the number of erased fields
    add_to_field,        ///< name, integer: the sum
    add_float_to_field,  ///< name, number: the sum
    add_members,         ///< members: the number of new members
    erase_members,       ///< members: the number of erased members
    pop_members,         ///< count, random seed: the erased members as a set, or nullopt if there are none
    append,              ///< bytes: the new size of the string
    overwrite,           ///< offset, bytes: the new size of the string. Zero bytes fill a gap
    find_fields,         ///< names: those of the fields that exist, as a hash, or nullopt. Changes nothing
    find_members,        ///< members: the same, as a set
  };

  Edit(Kind kind, std::span<const std::string_view> words);
  Edit(Kind kind, std::initializer_list<std::string_view> words) : Edit(kind, std::span(words.begin(), words.size())) {}

  // The edits of a sorted set. Each comment names the answer.

  /// 1 if the member is new, else 0.
  static Edit put_score(std::string_view member, double score);
  /// The sum, in a binary form that `score_in` reads.
  static Edit add_to_score(std::string_view member, double amount);
  /// The score, for `score_in`, or nullopt. Changes nothing.
  static Edit find_score(std::string_view member);
  /// Erases the member: 1 if it existed, else 0.
  static Edit erase_score(std::string_view member);
  /// The number of erased members. The range of scores includes both ends.
  static Edit erase_scores_between(double lowest, double highest);
  /// Reads the answer of `add_to_score` or `find_score`.
  static std::optional<double> score_in(std::string_view answer) noexcept;

  /// The step owns copies of the key and of this edit. `ttl` is only for a new entry.
  TransactionStep on(std::string_view key, Ttl ttl = {}) const;

 private:
  friend struct EditInternals;

  std::string bytes_;
};

/// Blocking calls on one hash. They throw std::system_error. dht/async.h has their other forms.
class Hash {
 public:
  using Element = std::pair<std::string, std::string>;  ///< the name and the value of a field
  static constexpr ValueType kType = ValueType::hash;

  Hash(Table& table, std::string key) : table_(&table), key_(std::move(key)) {}
  /// The same entry as a part of the transaction.
  Hash in(Transaction& t) const { return {t, t.key_of(*table_, key_)}; }

  Table& table() const noexcept { return *table_; }
  const std::string& key() const noexcept { return key_; }

  std::size_t size() const;
  /// All elements, for a loop: see dht/element_range.h.
  ElementRange<Hash> scan() const;
  ElementPage<Element> scan_page(std::uint64_t cursor, std::size_t count = kScanPageElements) const;

  std::optional<std::string> get(std::string_view name) const;
  /// Empty if the key does not exist.
  std::map<std::string, std::string> fields() const;
  /// Returns true if the field is new.
  bool put(std::string_view name, std::string_view value) const;
  /// Returns true if the field existed.
  bool erase(std::string_view name) const;
  /// Returns the sum. An absent field counts as 0.
  std::int64_t increment(std::string_view name, std::int64_t amount = 1) const;

  void put(std::string_view name, NotAString auto value) const = delete;

 private:
  Table* table_;
  std::string key_;
};

/// Blocking calls on one set. They throw std::system_error. dht/async.h has their other forms.
class Set {
 public:
  using Element = std::string;
  static constexpr ValueType kType = ValueType::set;

  Set(Table& table, std::string key) : table_(&table), key_(std::move(key)) {}
  /// The same entry as a part of the transaction.
  Set in(Transaction& t) const { return {t, t.key_of(*table_, key_)}; }

  Table& table() const noexcept { return *table_; }
  const std::string& key() const noexcept { return key_; }

  std::size_t size() const;
  /// All elements, for a loop: see dht/element_range.h.
  ElementRange<Set> scan() const;
  ElementPage<Element> scan_page(std::uint64_t cursor, std::size_t count = kScanPageElements) const;

  bool contains(std::string_view member) const;
  /// Empty if the key does not exist.
  std::set<std::string> members() const;
  /// Returns true if the member is new.
  bool add(std::string_view member) const;
  /// Returns true if it was a member.
  bool erase(std::string_view member) const;
  /// Erases a random member, and returns it.
  std::optional<std::string> pop() const;
  /// The same for up to `count` members.
  std::set<std::string> pop(std::size_t count) const;

  void contains(NotAString auto member) const = delete;
  void add(NotAString auto member) const = delete;
  void erase(NotAString auto member) const = delete;

 private:
  Table* table_;
  std::string key_;
};

/// Selects a part of a range of a sorted set. Skipped members cost nothing.
struct RangeOptions {
  bool is_reversed = false;      ///< begin with the highest member
  std::size_t offset = 0;        ///< the number of members to skip, in that direction
  std::size_t limit = SIZE_MAX;  ///< the most members to return
};

/// The names from `from` on that are less than `below`, compared as bytes. Append '\0' to `from` to exclude that name,
/// or to `below` to include it.
struct NameBounds {
  std::string from{};
  std::optional<std::string> below{};  ///< nullopt: no upper bound

  static NameBounds with_prefix(std::string_view prefix);
};

/// Blocking calls on one sorted set. They throw std::system_error. dht/async.h has their other forms. A score may be
/// infinite. NaN is Errc::invalid_argument as an argument, and Errc::out_of_range as a sum.
///
/// The members are ordered by score, and then by name. A range of scores includes both ends.
class SortedSet {
 public:
  using Element = ScoredMember;
  static constexpr ValueType kType = ValueType::sorted_set;

  SortedSet(Table& table, std::string key) : table_(&table), key_(std::move(key)) {}
  /// The same entry as a part of the transaction.
  SortedSet in(Transaction& t) const { return {t, t.key_of(*table_, key_)}; }

  Table& table() const noexcept { return *table_; }
  const std::string& key() const noexcept { return key_; }

  std::size_t size() const;
  /// All elements, for a loop: see dht/element_range.h.
  ElementRange<SortedSet> scan() const;
  ElementPage<Element> scan_page(std::uint64_t cursor, std::size_t count = kScanPageElements) const;

  std::optional<double> score(std::string_view member) const;
  /// All members, lowest first. Empty if the key does not exist.
  std::vector<ScoredMember> members() const;
  /// Adds the member, or replaces its score. Returns true if the member is new.
  bool add(std::string_view member, double score) const;
  /// Returns the sum. An absent member counts as 0.
  double increment(std::string_view member, double amount = 1) const;
  /// Returns true if it was a member.
  bool erase(std::string_view member) const;
  /// Erases the members whose score is in this range. Returns their number.
  std::size_t erase_between(double lowest, double highest) const;

  /// Erases the member with the lowest or the highest score, and returns it.
  std::optional<ScoredMember> pop_lowest() const;
  std::optional<ScoredMember> pop_highest() const;
  /// The same for up to `count` members, in the order in which single pops would return them.
  std::vector<ScoredMember> pop_lowest(std::size_t count) const;
  std::vector<ScoredMember> pop_highest(std::size_t count) const;

  /// The number of lower members, or nullopt if the member is absent.
  std::optional<std::size_t> rank(std::string_view member) const;
  /// The number of higher members, or nullopt if the member is absent.
  std::optional<std::size_t> reverse_rank(std::string_view member) const;

  /// Up to `count` members, lowest first.
  std::vector<ScoredMember> lowest(std::size_t count) const { return range_by_rank({.limit = count}); }
  /// Up to `count` members, highest first.
  std::vector<ScoredMember> highest(std::size_t count) const {
    return range_by_rank({.is_reversed = true, .limit = count});
  }
  /// `options.offset` is the first rank.
  std::vector<ScoredMember> range_by_rank(const RangeOptions& options) const;
  std::vector<ScoredMember> range_by_score(double lowest, double highest, const RangeOptions& options = {}) const;
  std::size_t count_by_score(double lowest, double highest) const;
  /// These two need a set whose members all have the same score.
  std::vector<ScoredMember> range_by_name(const NameBounds& names, const RangeOptions& options = {}) const;
  std::size_t count_by_name(const NameBounds& names) const;

  void score(NotAString auto member) const = delete;
  void rank(NotAString auto member) const = delete;
  void reverse_rank(NotAString auto member) const = delete;
  void add(NotAString auto member, double score) const = delete;
  void increment(NotAString auto member, double amount = 1) const = delete;
  void erase(NotAString auto member) const = delete;

 private:
  Table* table_;
  std::string key_;
};

}  // namespace dht
