#include "replica/primary/garbage_collector.h"

#include <forward_list>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace dht::replica {

template <typename Then>
void GarbageCollector::read(std::string_view key, ReplicaActions& effects, Then then) {
  sequencer_.when_done(copy_.storage.get(key), effects, std::move(then));
}

void GarbageCollector::load(OperationQueue::Task then, ReplicaActions& effects) {
  last_seq_ = 0;
  is_loaded_ = sequencer_.turns().is_idle() && copy_.storage.statistics().entries == 0;
  sequencer_.set_tally(is_loaded_ ? std::optional(Tally()) : std::nullopt);
  if (is_loaded_) return;
  auto take = [this, term = copy_.stream.term, then = std::move(then)](const StorageReadResult& tally,
                                                                       ReplicaActions& later) mutable {
    if (term != copy_.stream.term || copy_.role != Role::primary) return;  // a later term has a load of its own
    take_tally(tally, later);
    is_loaded_ = true;
    then(later);
  };
  sequencer_.turns().wait(
      kWholePartition,
      [this, take = std::move(take)](ReplicaActions& later) mutable {
        if (copy_.role == Role::primary) read(kTallyKey, later, std::move(take));
      },
      effects);
}

void GarbageCollector::take_tally(const StorageReadResult& read, ReplicaActions& effects) {
  const std::optional<Tally> tally = read.entry ? decode_tally(read.entry->value.view()) : Tally();
  if (!tally) copy_.storage.note_hole();
  sequencer_.set_tally(read.error ? std::nullopt : tally);
  effects.has_garbage |= has_work();
}

void GarbageCollector::sweep(ReplicaActions& effects) {
  is_sweeping_ = true;
  sequencer_.turns().wait(
      kWholePartition, [this](ReplicaActions& later) { begin_step(later); }, effects);
}

void GarbageCollector::begin_step(ReplicaActions& effects) {
  const std::optional<Tally> tally = sequencer_.tally();
  is_sweeping_ = sequencer_.status().is_serving() && has_work();
  if (!is_sweeping_) return;
  if (tally)
    return read(garbage_key(tally->first_garbage), effects, std::bind_front(&GarbageCollector::take_garbage, this));
  read(kTallyKey, effects, [this](const StorageReadResult& found, ReplicaActions& later) {
    is_sweeping_ = false;
    if (sequencer_.status().is_serving()) take_tally(found, later);
  });
}

void GarbageCollector::take_garbage(const StorageReadResult& read, ReplicaActions& effects) {
  is_sweeping_ = !read.error;
  if (read.error) return;
  base::Garbage garbage = base::decode_garbage(read.entry ? read.entry->value.view() : "").value_or(base::Garbage());
  if (garbage.height == 0 || garbage.pages.empty()) return erase(std::move(garbage), std::nullopt, effects);
  const std::string key = base::page_key({garbage.owner, garbage.tree, garbage.pages.back()});
  this->read(key, effects,
             [this, garbage = std::move(garbage)](const StorageReadResult& page, ReplicaActions& later) mutable {
               is_sweeping_ = !page.error;
               if (!page.error) erase(std::move(garbage), page.entry, later);
             });
}

/// Erases the leaves that `garbage` names without reading them, or else its last page. A missing page is ignored.
void GarbageCollector::erase(base::Garbage garbage, const std::optional<StoredEntry>& last_page,
                             ReplicaActions& effects) {
  is_sweeping_ = false;
  const std::optional<Tally> tally = sequencer_.tally();
  if (!sequencer_.status().is_serving() || !tally) return;
  std::vector<base::PageNumber> erased;
  base::PageNote note;
  if (garbage.height == 0) {
    erased = std::exchange(garbage.pages, {});
  } else if (!garbage.pages.empty()) {
    const std::string_view node = last_page ? last_page->value.view() : "";
    base::Garbage below = base::Garbage::below(node, garbage.owner, garbage.tree);
    if (below.height + 1 != garbage.height) below = {};
    if (below.height == 0) erased = std::exchange(below.pages, {});
    note.add_garbage(below);
    if (last_page) erased.push_back(garbage.pages.back());
    garbage.pages.pop_back();
  }
  std::forward_list<std::string> bytes;
  std::vector<StorageChange> changes;
  for (const base::PageNumber page : erased) {
    changes.push_back({.kind = StorageChange::Kind::erase,
                       .key = bytes.emplace_front(base::page_key({garbage.owner, garbage.tree, page}))});
  }
  note.add_pages(-std::ssize(erased));
  if (garbage.pages.empty()) {
    note.end_first_garbage();
  } else {
    changes.push_back({.key = bytes.emplace_front(garbage_key(tally->first_garbage)),
                       .value = bytes.emplace_front(encode(garbage)),
                       .version = copy_.clock.next()});
  }
  note.append_to(changes);
  const auto written = sequencer_.make_change(changes, std::nullopt, effects);
  last_seq_ = copy_.history.seq();
  if (!written) sequencer_.await_change(kWholePartition);
}

}  // namespace dht::replica
