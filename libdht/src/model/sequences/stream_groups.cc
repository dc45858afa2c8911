// The edits of the consumer groups of a stream.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "model/sequences/stream_view.h"

namespace dht::base {
namespace {

/// Each delivery writes two elements, and the partition waits meanwhile.
constexpr std::uint64_t kMostDeliveredEntries = 10'000;

class GroupEditor {
 public:
  /// Reads the first word, which names the group.
  explicit GroupEditor(SequenceRun& run) : run_(run), stream_(run.tree), name_(run.words.text()) {}

  void create() {
    const std::optional<StreamId> id = read_optional_id(run_.words);
    const std::int64_t entries_read = run_.words.integer();
    const bool may_create_stream = run_.words.flag();
    if (!run_.has_valid_words()) return;
    if (!stream_.exists() && !may_create_stream) {
      run_.answer.refusal(EditRefusal::no_key);
    } else if (stream_.find_group(name_)) {
      run_.answer.refusal(EditRefusal::group_exists);
    } else {
      if (!stream_.exists()) stream_.store(StreamState());
      store_position(id, entries_read);
      run_.note_change<KeyEvent::xgroup_create>();
    }
  }

  void set_id() {
    const std::optional<StreamId> id = read_optional_id(run_.words);
    const std::int64_t entries_read = run_.words.integer();
    if (!require_group()) return;
    store_position(id, entries_read);
    run_.note_change<KeyEvent::xgroup_setid>();
  }

  void erase() {
    if (!run_.has_valid_words()) return;
    if (!stream_.exists()) {
      run_.answer.refusal(EditRefusal::no_key);
      return;
    }
    const bool exists = stream_.find_group(name_).has_value();
    run_.answer.integer(exists);
    if (!exists) return;
    stream_.erase_group(name_);
    run_.note_change<KeyEvent::xgroup_destroy>();
  }

  void create_consumer() {
    read_consumer();
    if (!require_group()) return;
    const bool is_new = !stream_.has_consumer(name_, consumer_.name);
    if (is_new) note_consumer_seen();
    run_.answer.integer(is_new);
  }

  void erase_consumer() {
    const std::string_view consumer = run_.words.text();
    if (!require_group()) return;
    const bool exists = stream_.has_consumer(name_, consumer);
    run_.answer.integer(exists ? stream_.erase_consumer(name_, consumer) : 0);
    if (exists) run_.note_change<KeyEvent::xgroup_delconsumer>();
  }

  /// A read without entries changes nothing, except that a read of the history creates its consumer. Otherwise the
  /// blocked clients would wake each other for ever.
  void read() {
    read_consumer();
    const std::uint64_t count = std::min(run_.words.count(), kMostDeliveredEntries);
    const bool is_acknowledged = run_.words.flag();
    const std::optional<StreamId> after = read_optional_id(run_.words);
    std::optional<StreamGroup> group = find_or_fail();
    if (!group) return;
    if (after) return read_history(*after, count);
    const std::vector<StreamId> ids =
        answer_entries(run_, stream_.ranks_to_read(group->last_delivered.next(), count), kMostReadEntryBytes);
    if (ids.empty()) return;
    const StreamCounter counter(stream_);
    for (const StreamId id : ids) {
      counter.note_delivery(*group, id);
      if (!is_acknowledged) stream_.store(name_, PendingEntry{id, consumer_.name, consumer_.seen_ms, 1});
    }
    stream_.store(*group);
    note_consumer_seen();
  }

  std::optional<StreamGroup> find_or_fail() {
    if (!run_.has_valid_words()) return std::nullopt;
    std::optional<StreamGroup> group = stream_.find_group(name_);
    if (!group) run_.error = Errc::precondition_failed;
    return group;
  }

  void acknowledge() {
    const std::vector<StreamId> ids = read_ids();
    if (!run_.has_valid_words()) return;
    const auto count = std::ranges::count_if(ids, [this](StreamId id) { return stream_.erase_pending(name_, id); });
    run_.answer.integer(count);
    if (count > 0) note_silent_change();
  }

  void claim() {
    read_consumer();
    Claim rules{
        .least_idle_ms = run_.words.count(), .delivered_ms = run_.words.count(), .deliveries = run_.words.integer()};
    const bool is_forced = run_.words.flag();
    rules.answers_only_ids = run_.words.flag();
    const StreamId last_delivered = read_id(run_.words);
    const std::vector<StreamId> ids = read_ids();
    std::optional<StreamGroup> group = require_group();
    if (!group) return;
    if (last_delivered > group->last_delivered) {
      group->last_delivered = last_delivered;
      stream_.store(*group);
      note_silent_change();
    }
    Claimed claimed;
    for (const StreamId id : ids) {
      if (claimed.entries.size() > run_.most_answer_bytes) break;
      if (std::optional<PendingEntry> pending = stream_.find_pending(name_, id)) {
        claim_if_idle(*std::move(pending), rules, claimed);
      } else if (is_forced && stream_.find_entry(id)) {
        take_over({.id = id, .deliveries = 1}, rules, claimed);
      }
    }
    run_.answer.list(claimed.count).append(claimed.entries);
  }

  void claim_idle() {
    constexpr std::uint64_t kExaminedPerEntry = 10;
    read_consumer();
    Claim rules{.least_idle_ms = run_.words.count(), .delivered_ms = consumer_.seen_ms};
    const StreamId first = read_id(run_.words);
    const std::uint64_t count = std::min(run_.words.count(), kMostDeliveredEntries);
    rules.answers_only_ids = run_.words.flag();
    if (!require_group()) return;
    const std::uint64_t most_examined = count * kExaminedPerEntry;
    std::vector<PendingEntry> candidates =
        stream_.pending_at(name_, first_ranks(stream_.pending_ranks(name_, {}, {first}), most_examined + 1));
    Claimed claimed;
    std::size_t next = 0;
    while (next < std::min<std::uint64_t>(candidates.size(), most_examined) &&
           claimed.count + claimed.deleted.size() < count && claimed.entries.size() <= kMostReadEntryBytes)
      claim_if_idle(std::move(candidates[next++]), rules, claimed);
    run_.answer.list(3).text((next < candidates.size() ? candidates[next].id : StreamId()).text());
    run_.answer.list(claimed.count).append(claimed.entries).list(claimed.deleted.size());
    for (const StreamId id : claimed.deleted)
      run_.answer.text(id.text());
  }

 private:
  struct Claim {
    std::uint64_t least_idle_ms = 0;
    std::uint64_t delivered_ms = 0;
    std::int64_t deliveries = -1;  ///< negative: the claim counts as one more, unless it answers only ids
    bool answers_only_ids = false;
  };
  struct Claimed {
    AnswerWriter entries{};
    std::size_t count = 0;
    std::vector<StreamId> deleted{};  ///< they were pending, but the stream has lost them
  };

  void read_consumer() { consumer_ = {std::string(run_.words.text()), run_.words.count()}; }

  std::vector<StreamId> read_ids() {
    std::vector<StreamId> ids;
    while (run_.words.has_more())
      ids.push_back(read_id(run_.words));
    return ids;
  }

  /// Call this after the last word was read. Answers a refusal if the group is missing.
  std::optional<StreamGroup> require_group() {
    if (!run_.has_valid_words()) return std::nullopt;
    std::optional<StreamGroup> group = stream_.find_group(name_);
    if (!group) run_.answer.refusal(stream_.exists() ? EditRefusal::no_group : EditRefusal::no_key);
    return group;
  }

  void store_position(std::optional<StreamId> id, std::int64_t entries_read) {
    StreamGroup group{std::string(name_), id ? *id : stream_.state().last_id};
    if (entries_read >= 0) group.entries_read = static_cast<std::uint64_t>(entries_read);
    stream_.store(group);
    run_.answer.ok();
  }

  void note_silent_change() noexcept {
    if (run_.events.empty()) run_.note_change<KeyEvent::none>();
  }

  void note_consumer_seen() {
    if (!stream_.has_consumer(name_, consumer_.name)) run_.note_change<KeyEvent::xgroup_createconsumer>();
    stream_.store(name_, consumer_);
    note_silent_change();
  }

  void read_history(StreamId after, std::uint64_t count) {
    const std::optional<StreamId> first = after.next();
    const RankRange all = first ? stream_.pending_ranks(name_, consumer_.name, {*first}) : RankRange();
    AnswerWriter entries;
    std::size_t answered = 0;
    for (PendingEntry& pending : stream_.pending_at(name_, first_ranks(all, count))) {
      if (entries.size() > kMostReadEntryBytes) break;
      const std::optional<std::string_view> fields = stream_.find_entry(pending.id);
      answer_entry(entries, pending.id, fields);
      ++answered;
      if (!fields) continue;
      pending.delivered_ms = consumer_.seen_ms;
      ++pending.deliveries;
      stream_.store(name_, pending);
    }
    run_.answer.list(answered).append(entries);
    if (answered > 0 || !stream_.has_consumer(name_, consumer_.name)) note_consumer_seen();
  }

  void claim_if_idle(PendingEntry pending, const Claim& rules, Claimed& claimed) {
    if (!stream_.find_entry(pending.id)) {
      stream_.erase_pending(name_, pending.id);
      claimed.deleted.push_back(pending.id);
      note_silent_change();
    } else if (pending.idle_ms(consumer_.seen_ms) >= rules.least_idle_ms) {
      take_over(std::move(pending), rules, claimed);
    }
  }

  void take_over(PendingEntry pending, const Claim& rules, Claimed& claimed) {
    pending.consumer = consumer_.name;
    pending.delivered_ms = rules.delivered_ms;
    if (!rules.answers_only_ids) ++pending.deliveries;
    if (rules.deliveries >= 0) pending.deliveries = static_cast<std::uint64_t>(rules.deliveries);
    stream_.store(name_, pending);
    if (claimed.count++ == 0) note_consumer_seen();
    if (rules.answers_only_ids) {
      claimed.entries.text(pending.id.text());
    } else {
      answer_entry(claimed.entries, pending.id, stream_.find_entry(pending.id));
    }
  }

  SequenceRun& run_;
  StreamView stream_;
  const std::string_view name_;
  StreamConsumer consumer_;  ///< with the time of the edit
};

}  // namespace

void edit_stream_group(StreamEdit kind, SequenceRun& run) {
  GroupEditor group(run);
  switch (kind) {
    case StreamEdit::create_group:
      return group.create();
    case StreamEdit::set_group_id:
      return group.set_id();
    case StreamEdit::erase_group:
      return group.erase();
    case StreamEdit::create_consumer:
      return group.create_consumer();
    case StreamEdit::erase_consumer:
      return group.erase_consumer();
    case StreamEdit::read_group:
      return group.read();
    case StreamEdit::find_group:
      group.find_or_fail();
      return;
    case StreamEdit::acknowledge:
      return group.acknowledge();
    case StreamEdit::claim:
      return group.claim();
    case StreamEdit::claim_idle:
      return group.claim_idle();
    default:
      run.error = Errc::invalid_argument;
  }
}

}  // namespace dht::base
