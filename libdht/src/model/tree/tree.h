// Tree: a counted B+-tree from byte keys to byte values (libdht/doc/internals/collections.md). It has its root, asks a
// PageSource for the other nodes, its *pages*, and collects the pages that it changes. Pages never merge.
//
// A page that the source does not give, or that does not fit its parent, is a *gap*. A call that meets a gap leaves
// that part out and goes on, so that one pass finds many missing pages. After `has_gap`, discard all results and
// changes.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <dht/function.h>

#include "model/tree/node.h"

namespace dht::base {

/// The pages of one tree.
class PageSource {
 public:
  /// Nullopt if the page is not at hand.
  virtual std::optional<std::string> read(PageNumber page) = 0;
  /// Follows a failed `read`, with the other children of the page's parent, the nearest first.
  virtual void note_neighbours(std::span<const PageNumber> /*pages*/) {}

 protected:
  ~PageSource() = default;
};

/// A larger node is split, unless it has too few items. Readers take any size.
struct PageSizes {
  std::size_t leaf_bytes = 0;
  std::size_t inner_bytes = 0;
};

class Tree {
 public:
  struct Page {
    std::string node{};  ///< empty if the page is erased
    bool is_changed = false;
    bool is_stored = false;  ///< the source has had it
  };
  /// Gets a key and its value. Returns false to end the visit.
  using Visitor = Function<bool(std::string_view, std::string_view)>;

  /// `root` must be well-formed. It may be a leaf of any size with ascending keys, which is then split into pages.
  /// `source` must outlive the tree.
  Tree(std::string root, PageNumber next_page, PageSizes sizes, PageSource& source);

  std::uint64_t size() const noexcept { return size_; }
  /// The view is valid until the next change.
  std::optional<std::string_view> find(std::string_view key);
  /// The number of lower keys.
  std::uint64_t rank_of(std::string_view key);
  /// Visits the items from rank `begin` up to rank `end`, which is excluded. The visitor must not change the tree.
  void visit(std::uint64_t begin, std::uint64_t end, Visitor visitor);
  /// Inserts or replaces an item. The views must not refer to this tree.
  void put(std::string_view key, std::string_view value);
  /// Inserts an item with an empty key, in a tree that has only such items.
  void insert(std::uint64_t rank, std::string_view value);
  void erase(std::string_view key);
  /// Erases the items from rank `begin` up to rank `end`, which is excluded. It reads their pages.
  void erase(std::uint64_t begin, std::uint64_t end);

  bool has_gap() const noexcept { return gaps_ > 0; }
  /// True if a loop should end, because it would find more missing pages than one pass can use.
  bool has_many_gaps() const noexcept { return gaps_ > kManyGaps; }
  const std::string& root() const noexcept { return root_; }
  PageNumber next_page() const noexcept { return next_page_; }
  /// The pages that were read or changed.
  const std::unordered_map<PageNumber, Page>& pages() const noexcept { return pages_; }

 private:
  static constexpr std::size_t kManyGaps = 65536;
  static constexpr std::size_t kGapsWithNeighbours = 256;

  /// Whether a node, or a new item, is at an end of the whole tree.
  struct Ends {
    bool is_first = false;
    bool is_last = false;
  };
  /// Where an item belongs.
  struct Place {
    std::string_view key{};
    std::optional<std::uint64_t> rank{};  ///< counts from the first item of the node
  };
  struct Insertion {
    bool is_new = false;        ///< the key was absent
    bool changes_node = false;  ///< false if only a descendant has changed
    Ends ends{};
  };
  struct Part {
    std::string_view key;
    std::string node;
  };

  Page* load_child(std::string_view parent, const Element& item);
  void note_gap(std::string_view parent, PageNumber missing);
  bool visit_in(std::string_view node, std::uint64_t begin, std::uint64_t end, Visitor& visitor);
  void put_at(const Place& place, std::string_view value);
  Insertion put_in(std::string& node, Place place, std::string_view value, Ends ends);
  bool erase_in(std::string& node, std::string_view key);
  std::uint64_t erase_in(std::string& node, std::uint64_t begin, std::uint64_t end);
  bool is_too_large(std::string_view node) const noexcept;
  std::vector<Part> split(std::string_view node, std::string_view key, Ends ends) const;
  std::string store_parts(std::vector<Part> parts, std::optional<PageNumber> first_page);
  void grow(Ends ends);
  void shrink();

  std::string root_;
  PageNumber next_page_;
  const PageSizes sizes_;
  PageSource& source_;
  std::uint64_t size_;
  std::unordered_map<PageNumber, Page> pages_;
  std::size_t gaps_ = 0;
};

}  // namespace dht::base
