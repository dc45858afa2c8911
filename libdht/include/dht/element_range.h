// ElementRange: the elements of a hash, set or sorted set, for one loop or one chain of views. Their `scan` makes it.
//
// A scan reads page after page, so it works for a collection of any size. It is no snapshot: an element that exists
// all the time comes exactly once, and one that is added or erased meanwhile comes at most once. The order is
// unspecified, also for a sorted set.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

namespace dht {

/// The number of elements that a scan asks for at a time.
inline constexpr std::size_t kScanPageElements = 1000;

/// A page has about the number of elements that was asked for, and ends early at about 1 MiB. A collection that is
/// stored as one value comes in one page.
template <typename Element>
struct ElementPage {
  std::vector<Element> elements{};
  std::uint64_t next = 0;  ///< the cursor of the next page, or zero after the last page. The first cursor is zero
};

/// Throws std::system_error if a page cannot be read. The table must outlive the range.
template <typename Collection>
class ElementRange {
 public:
  using Element = typename Collection::Element;

  class Iterator {
   public:
    using value_type = Element;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(ElementRange& range) noexcept : range_(&range) {}
    const Element& operator*() const noexcept { return range_->page_.elements[range_->at_]; }
    const Element* operator->() const noexcept { return &**this; }
    Iterator& operator++() {
      ++range_->at_;
      range_->read_on();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t /*end*/) const noexcept { return range_->is_at_end_of_page(); }

   private:
    ElementRange* range_;
  };

  explicit ElementRange(Collection collection) : collection_(std::move(collection)) {}

  /// Begins the scan. Call this once.
  Iterator begin() {
    read_page(0);
    read_on();
    return Iterator(*this);
  }
  std::default_sentinel_t end() const noexcept { return {}; }

 private:
  bool is_at_end_of_page() const noexcept { return at_ == page_.elements.size(); }
  void read_on() {
    while (is_at_end_of_page() && page_.next != 0)
      read_page(page_.next);
  }
  void read_page(std::uint64_t cursor) {
    page_ = collection_.scan_page(cursor);
    at_ = 0;
  }

  Collection collection_;
  ElementPage<Element> page_{};
  std::size_t at_ = 0;
};

}  // namespace dht
