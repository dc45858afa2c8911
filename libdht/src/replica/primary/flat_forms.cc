#include "replica/primary/flat_forms.h"

#include <algorithm>
#include <utility>

#include "model/tree/collection_tree.h"
#include "replica/primary/page_reads.h"

namespace dht::replica {
namespace {

std::optional<base::Head> head_to_flatten(const ScannedEntry& found, const FlatLimits& limits) noexcept {
  const std::optional<base::Head> head = base::head_in(found.entry);
  const bool fits = head && !head->is_incomplete && head->flat_bytes <= limits.collection_bytes;
  return fits && found.key.starts_with(limits.prefix) ? head : std::nullopt;
}

struct Flattening {
  StorageCalls& storage;
  OperationQueue& turns;
  StorageScanResult scanned;
  FlatLimits limits;
  StorageCalls::Continuation<StorageScanResult> then;
  PageReads pages{storage};
  std::size_t next = 0;
  std::size_t bytes = 0;
};

void flatten_from_next(Flattening job, ReplicaActions& effects) {
  ScanChunk& chunk = job.scanned.chunk;
  for (; job.next < chunk.entries.size(); ++job.next) {
    ScannedEntry& found = chunk.entries[job.next];
    const std::optional<base::Head> head = head_to_flatten(found, job.limits);
    if (!head) continue;
    if (job.bytes >= job.limits.chunk_bytes && found.at > chunk.entries.front().at) {
      chunk.next = found.at;
      break;
    }
    std::optional<std::string> flat = base::read_flat_form(found.key, *head, found.entry.version, job.pages);
    if (job.pages.must_wait()) {
      const PageReads pages = job.pages;
      OperationQueue& turns = job.turns;
      return pages.wait(turns, {}, [job = std::move(job)](ReplicaActions& later) mutable {
        flatten_from_next(std::move(job), later);
      });
    }
    if (job.pages.has_failed()) return job.then({.error = Errc::not_applied}, effects);
    job.pages = PageReads(job.storage);
    job.bytes += flat ? flat->size() : 0;
    if (flat) found.entry.value = Value(*std::move(flat));
  }
  std::erase_if(chunk.entries, [&chunk](const ScannedEntry& found) { return found.at >= chunk.next; });
  job.then(std::move(job.scanned), effects);
}

}  // namespace

bool has_head_to_flatten(const StorageScanResult& scanned, const FlatLimits& limits) noexcept {
  return limits.collection_bytes != 0 && !scanned.error &&
         std::ranges::any_of(scanned.chunk.entries,
                             [&](const ScannedEntry& found) { return head_to_flatten(found, limits).has_value(); });
}

void flatten_heads(StorageCalls& storage, OperationQueue& turns, StorageScanResult scanned, FlatLimits limits,
                   StorageCalls::Continuation<StorageScanResult> then, ReplicaActions& effects) {
  std::ranges::sort(scanned.chunk.entries, {}, &ScannedEntry::at);  // a storage may give neighbours in any order
  flatten_from_next({storage, turns, std::move(scanned), std::move(limits), std::move(then)}, effects);
}

}  // namespace dht::replica
