// EntryRange: the entries of a table, for one loop or one chain of views. `Table::entries` makes it.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <concepts>
#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <dht/operations.h>

namespace dht {

class Table;
namespace detail {
template <typename Convert>
class ConvertedEntries;

struct EntryAsPair {
  std::pair<std::string, Entry> operator()(const ListedEntry& listed) const { return {listed.key, listed.entry}; }
};
}  // namespace detail

/// The table must outlive the range.
class EntryRange {
 public:
  class Iterator {
   public:
    using value_type = ListedEntry;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(EntryRange& range) noexcept : range_(&range) {}
    const ListedEntry& operator*() const noexcept { return range_->page_.entries[range_->at_]; }
    const ListedEntry* operator->() const noexcept { return &**this; }
    Iterator& operator++() {
      ++range_->at_;
      range_->read_on();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const noexcept { return range_->is_at_end(); }

   private:
    EntryRange* range_;
  };

  EntryRange(Table& table, std::string_view prefix, bool with_values)
      : table_(&table), prefix_(prefix), with_values_(with_values) {}

  /// Begins the listing. Call this once.
  Iterator begin();
  std::default_sentinel_t end() const noexcept { return {}; }

  /// For `entries() | std::views::keys` and `values`, which take only the standard's own pairs.
  template <typename Adaptor, typename Self, typename Pairs = detail::ConvertedEntries<detail::EntryAsPair>>
  requires std::same_as<std::remove_cvref_t<Self>, EntryRange> &&
      (!std::invocable<Adaptor, Self>)&&std::invocable<Adaptor, Pairs> friend auto
      operator|(Self&& entries, Adaptor adaptor) {
    return std::move(adaptor)(Pairs(std::forward<Self>(entries), {}));
  }

 private:
  bool is_at_end() const noexcept { return at_ == page_.entries.size(); }
  /// Reads further pages if the present page has no entry left.
  void read_on();
  void read_page(TableCursor from);

  Table* table_;
  std::string prefix_;
  bool with_values_;
  TablePage page_{};
  std::size_t at_ = 0;
};

namespace detail {

/// Has the result of `Convert` for each entry.
template <typename Convert>
class ConvertedEntries {
 public:
  using Element = std::invoke_result_t<const Convert&, const ListedEntry&>;

  class Iterator {
   public:
    using value_type = Element;
    using difference_type = std::ptrdiff_t;

    Iterator(ConvertedEntries& range, EntryRange::Iterator at) : range_(&range), at_(at) {}
    const Element& operator*() const {
      if (!range_->element_) range_->element_.emplace(range_->convert_(*at_));
      return *range_->element_;
    }
    const Element* operator->() const { return &**this; }
    Iterator& operator++() {
      range_->element_.reset();
      ++at_;
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t end) const noexcept { return at_ == end; }

   private:
    ConvertedEntries* range_;
    EntryRange::Iterator at_;
  };

  ConvertedEntries(EntryRange entries, Convert convert) : entries_(std::move(entries)), convert_(std::move(convert)) {}

  /// Begins the listing. Call this once.
  Iterator begin() { return {*this, entries_.begin()}; }
  std::default_sentinel_t end() const noexcept { return {}; }

 private:
  EntryRange entries_;
  Convert convert_;
  std::optional<Element> element_;
};

}  // namespace detail
}  // namespace dht
