#include "transaction_views.h"

#include <string>
#include <utility>

#include <dht/detail/node_hooks.h>

#include "model/reserved_keys.h"

namespace dht::testing::simulation {

TransactionViews::TransactionViews(TransactionClient& client, Findings& findings, bool watches,
                                   std::chrono::milliseconds deadline, std::uint64_t seed)
    : client_(client),
      senders_(client.senders()),
      findings_(findings),
      watches_(watches),
      deadline_(deadline),
      dice_(seed),
      planned_(senders_.cluster().timeline()) {
  client.on_burst([this](Round& round) {
    if (!looking_ || dice_.percent(40)) return;
    planned_.after(dice_.any_scale(std::chrono::microseconds(200), std::chrono::milliseconds(200)),
                   [this, &round] { look(round); });
  });
  if (!watches || senders_.remotes().empty()) return;
  mirror_.emplace(*dice_.pick(senders_.remotes()), std::string(kRoundPrefix),
                  MirrorOptions{.waits_for_entries = false});
  mirror_->on_change([this](const WatchEvent& event) { check_is_hidden(event.key); });
}

void TransactionViews::stop() {
  looking_.reset();
  planned_.clear();
  mirror_.reset();
}

void TransactionViews::look(Round& round) {
  const auto view = std::make_shared<View>(View{.round = &round, .invoked = senders_.now()});
  if (watches_ && dice_.percent(70)) return mirror_ && dice_.percent(50) ? sync_mirror(view) : begin_export(view);
  const std::size_t drawn = dice_.below(100);
  if (drawn < 10) return count_reserved_keys(0);
  if (drawn < 50) return list(view, 0);
  count(view, dice_.below(kExpiringKey), 0, 0);
}

void TransactionViews::list(const ViewPtr& view, TableCursor from) {
  send_page(from, {.prefix = kRoundPrefix, .deadline = deadline_}, [this, view](const TablePage& page) {
    for (const ListedEntry& listed : page.entries) {
      check_is_hidden(listed.key);
      view->entries[listed.key] = listed.entry;
    }
    page.next == 0 ? record_each_key(*view, "a listing") : list(view, page.next);
  });
}

void TransactionViews::count(const ViewPtr& view, std::size_t key, TableCursor from, std::uint64_t counted) {
  const ListOptions options{.prefix = view->round->keys.at(key), .only_counts = true, .deadline = deadline_};
  send_page(from, options, [this, view, key, counted](const TablePage& page) {
    if (page.next != 0) return count(view, key, page.next, counted + page.count);
    record(*view, {{.key = key, .sight = {.existed = counted + page.count != 0}}}, "a count");
  });
}

void TransactionViews::count_reserved_keys(TableCursor from) {
  const std::string_view prefix = base::kReservedKeyPrefix.substr(0, kRoundPrefix.size() + 1);
  send_page(from, {.prefix = prefix, .only_counts = true, .deadline = deadline_}, [this](const TablePage& page) {
    if (page.count != 0) findings_.add("hidden intents", "a count includes a reserved key");
    if (page.next != 0) count_reserved_keys(page.next);
  });
}

/// `then` is not called after an error.
void TransactionViews::send_page(TableCursor from, const ListOptions& options, Function<void(const TablePage&)> then) {
  const std::optional<Sender> sender = senders_.draw(dice_);
  if (!sender) return;
  sender->table->list(from, options,
                      [this, call = senders_.begin(*sender), then = std::move(then), alive = std::weak_ptr(lifetime_),
                       is_looking = std::weak_ptr(looking_)](std::error_code error, const TablePage& page) mutable {
                        if (!alive.expired() && senders_.end(call) && !error && !is_looking.expired()) then(page);
                      });
}

void TransactionViews::sync_mirror(const ViewPtr& view) {
  mirror_->sync([this, view, is_looking = std::weak_ptr(looking_)](const Status& status) {
    if (status || is_looking.expired()) return;
    view->entries = mirror_->entries();
    record_each_key(*view, "a mirror");
  });
}

/// A burst begins with the search for the cut, so that the hold meets transactions at all their steps.
void TransactionViews::begin_export(const ViewPtr& view) {
  const std::optional<Sender> node = senders_.draw_node(dice_);
  if (!node || std::exchange(is_exporting_, true)) return;
  auto find_cut = [this, place = node->place, has_burst = false,
                   is_looking = std::weak_ptr(looking_)](CutHandler handler) mutable {
    if (is_looking.expired() || !senders_.is_usable(place)) return handler(Errc::stopped, {});
    if (!std::exchange(has_burst, true)) client_.burst();
    detail::NodeHooks::find_cut(senders_.cluster().node(place), std::move(handler));
  };
  read_export(view, node->place,
              std::make_shared<client::SnapshotReader>(*node->table, WatchOptions{.prefix = std::string(kRoundPrefix)},
                                                       std::move(find_cut)));
}

void TransactionViews::read_export(const ViewPtr& view, std::size_t place,
                                   const std::shared_ptr<client::SnapshotReader>& reader) {
  reader->next([this, view, place, reader, is_looking = std::weak_ptr(looking_)](const Status& status,
                                                                                 const client::SnapshotPage& page) {
    if (is_looking.expired()) return;
    is_exporting_ = false;
    if (status || !senders_.is_usable(place)) return;
    for (const WatchEvent& event : page.events) {
      check_is_hidden(event.key);
      view->entries.erase(event.key);
      if (event.kind == WatchEvent::Kind::put) view->entries.emplace(event.key, event.entry);
    }
    if (page.is_last) return record(*view, reads_of(*view), "an export");
    is_exporting_ = true;
    planned_.after(dice_.any_scale(std::chrono::microseconds(100), std::chrono::milliseconds(20)),
                   [this, view, place, reader] { read_export(view, place, reader); });
  });
}

void TransactionViews::check_is_hidden(std::string_view key) {
  if (base::is_reserved_key(key)) findings_.add("hidden intents", "a listing or a watch shows a reserved key");
}

void TransactionViews::record(const View& view, SerialSteps steps, std::string by) {
  view.round->history.push_back({.steps = std::move(steps),
                                 .outcome = Operation::Outcome::done,
                                 .invoked = view.invoked,
                                 .returned = senders_.now(),
                                 .by = std::move(by)});
}

void TransactionViews::record_each_key(const View& view, const std::string& by) {
  for (const SerialStep& read : reads_of(view))
    record(view, {read}, by);
}

SerialSteps TransactionViews::reads_of(const View& view) {
  SerialSteps reads;
  for (std::size_t key = 0; key < kExpiringKey; ++key) {
    const auto found = view.entries.find(view.round->keys.at(key));
    reads.push_back(
        {.key = key, .sight = sight_of(found == view.entries.end() ? std::nullopt : std::optional(found->second))});
  }
  return reads;
}

}  // namespace dht::testing::simulation
