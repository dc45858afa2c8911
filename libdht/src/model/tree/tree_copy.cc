#include "model/tree/tree_copy.h"

#include <algorithm>
#include <set>
#include <unordered_map>
#include <vector>

#include "base/borrowed_steps.h"

namespace dht::base {
namespace {

constexpr std::size_t kMostAskedPages = 4096;

}  // namespace

struct TreeCopy::Fetched {
  TreeId tree = 0;
  Version version = 0;
  std::unordered_map<PageNumber, std::string> pages{};
  std::set<PageNumber> missing{};
  std::vector<PageNumber> further{};  ///< neighbours of the missing pages
  /// It doubles with each question, so that a loop over a range begins again only a few times.
  std::size_t most_further = 0;
};

TreeCopy::TreeCopy(const StoredEntry& read) {
  if (const std::optional<Head> head = head_in(read)) fetched_ = std::make_shared<Fetched>(head->id, read.version);
}

bool TreeCopy::is_stored_tree(const StoredEntry& entry) const noexcept {
  const std::optional<Head> head = fetched_ ? head_in(entry) : std::nullopt;
  return head && head->id == fetched_->tree;
}

std::optional<std::string> TreeCopy::read(const PageName& page) {
  if (const auto changed = changed_.find(page.number); changed != changed_.end()) return *changed->second;
  if (!fetched_ || page.tree != fetched_->tree) return std::nullopt;
  if (const auto found = fetched_->pages.find(page.number); found != fetched_->pages.end()) return found->second;
  if (fetched_->missing.size() < kMostAskedPages) fetched_->missing.insert(page.number);
  return std::nullopt;
}

void TreeCopy::note_neighbours(std::span<const PageNumber> pages) {
  if (!lacks_pages()) return;
  std::vector<PageNumber>& further = fetched_->further;
  for (const PageNumber page : pages) {
    if (further.size() >= fetched_->most_further) return;
    if (!changed_.contains(page) && !fetched_->pages.contains(page) && !std::ranges::contains(further, page))
      further.push_back(page);
  }
}

void TreeCopy::apply(const PageName& page, const StorageChange& change) {
  std::shared_ptr<const std::string>& node = changed_[page.number];
  changed_bytes_ += change.value.size() - (node ? node->size() : 0);
  node = std::make_shared<const std::string>(change.value);
}

bool TreeCopy::lacks_pages() const noexcept { return fetched_ && !fetched_->missing.empty(); }

TransactionStep TreeCopy::take_question(std::string_view key) {
  constexpr std::size_t kMostFurtherPages = 256;
  Fetched& fetched = *fetched_;
  std::string query(kPagesQuery);
  for (const PageNumber page : fetched.missing)
    wire::append_varint(query, page);
  for (const PageNumber page : fetched.further) {
    if (!fetched.missing.contains(page)) wire::append_varint(query, page);
  }
  fetched.missing.clear();
  fetched.further.clear();
  fetched.most_further = std::clamp<std::size_t>(2 * fetched.most_further, 1, kMostFurtherPages);
  TransactionStep step = query_step(key, query);
  step.condition = Precondition::matches(fetched.version);
  step.skips = true;
  return borrowed::to_owned(step);
}

bool TreeCopy::take_pages(const TransactionStep& question, const StepResult& answer) {
  if (answer.version != question.condition.version || !answer.value) return false;
  std::string_view numbers = question.value.substr(kPagesQuery.size());
  std::string_view items = answer.value->view();
  for (PageNumber page = 0; fetched_ && wire::take_varint(numbers, page) && !items.empty();) {
    fetched_->pages[page] = take_item(items).value_or("");
    fetched_->missing.erase(page);
  }
  return true;
}

std::optional<std::string> CopiedPages::read(const PageName& page, Version /*head_version*/) {
  TreeCopy* const copy = copy_of_(page.owner);
  if (copy == nullptr) return std::nullopt;
  std::optional<std::string> node = copy->read(page);
  if (node || fetch_ == nullptr || !copy->lacks_pages()) return node;
  (*fetch_)(page.owner);
  // If the answer has not come yet, this notes the page as missing again.
  return copy->read(page);
}

void CopiedPages::note_neighbours(std::string_view owner, std::span<const PageNumber> pages) {
  if (TreeCopy* const copy = copy_of_(owner)) copy->note_neighbours(pages);
}

void CopiedPages::apply(std::span<const StorageChange> changes) {
  for (const StorageChange& change : changes) {
    const std::optional<PageName> page = page_of_key(change.key);
    if (TreeCopy* const copy = page ? copy_of_(page->owner) : nullptr) copy->apply(*page, change);
  }
}

}  // namespace dht::base
