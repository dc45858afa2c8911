#include "replica/primary/page_reads.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "model/tree/head.h"

namespace dht::replica {
namespace {

/// An attempt may ask for so many pages, or for as many as have come before.
constexpr std::size_t kFirstLatePages = 64;

std::optional<std::string> node_in(std::optional<StoredEntry> page, Version head_version) {
  if (!page || page->version > head_version) return std::nullopt;
  return std::move(page->value).release();
}

}  // namespace

struct PageReads::Late {
  std::unordered_map<std::string, std::optional<StoredEntry>> pages;  ///< empty while it is being read
  std::size_t bytes = 0;
  std::size_t unanswered = 0;
  bool has_error = false;
  /// Only the reads in flight own the task, because the task owns this object.
  std::weak_ptr<OperationQueue::Task> then;
};

PageReads::Late& PageReads::late() {
  if (!late_) late_ = std::make_shared<Late>();
  return *late_;
}

bool PageReads::is_reading() const noexcept { return late_->unanswered > 0; }
bool PageReads::has_error() const noexcept { return late_->has_error; }
std::size_t PageReads::kept_bytes() const noexcept { return late_ ? late_->bytes : 0; }

std::optional<std::string> PageReads::read(const base::PageName& page, Version head_version) {
  std::string key = base::page_key(page);
  if (late_) {
    if (const auto kept = late_->pages.find(key); kept != late_->pages.end())
      return node_in(kept->second, head_version);
    if (late_->unanswered >= std::max(kFirstLatePages, late_->pages.size() / 2)) return std::nullopt;
  }
  if (std::optional<StorageReadResult> found = storage_->get(key)) {
    if (found->error) late().has_error = true;
    return node_in(std::move(found->entry), head_version);
  }
  std::optional<StoredEntry>* const place = &late().pages[std::move(key)];
  std::shared_ptr<OperationQueue::Task> then =
      late_->unanswered++ > 0 ? late_->then.lock() : std::make_shared<OperationQueue::Task>();
  late_->then = then;
  storage_->await<StorageReadResult>(
      [late = late_, place, then = std::move(then)](StorageReadResult found, ReplicaActions& effects) {
        late->has_error |= static_cast<bool>(found.error);
        late->bytes += found.entry ? found.entry->value.size() : 0;
        *place = std::move(found.entry);
        if (--late->unanswered == 0 && *then) (*then)(effects);
      });
  return std::nullopt;
}

void PageReads::wait(OperationQueue& turns, std::string scope, OperationQueue::Task then) const {
  turns.occupy(scope);
  *late_->then.lock() = [&turns, scope = std::move(scope), then = std::move(then)](ReplicaActions& effects) mutable {
    turns.continue_with(scope, effects, [&] { then(effects); });
  };
}

}  // namespace dht::replica
