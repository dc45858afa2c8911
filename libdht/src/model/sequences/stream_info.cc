// The searches that describe a stream and its groups: XPENDING and XINFO.
#include <algorithm>
#include <string>
#include <vector>

#include "model/sequences/stream_view.h"

namespace dht::base {
namespace {

class StreamDescriber {
 public:
  explicit StreamDescriber(SequenceRun& run) noexcept : run_(run), out_(run.answer), stream_(run.tree) {}

  void summarize_pending() {
    const std::string_view group = run_.words.text();
    if (!require_group(group)) return;
    const RankRange all = stream_.pending_ranks(group, {});
    const std::vector<PendingEntry> first = stream_.pending_at(group, first_ranks(all, 1));
    const std::vector<PendingEntry> last = stream_.pending_at(group, last_ranks(all, 1));
    out_.list(4).integer(all.size());
    if (first.empty() || last.empty()) {
      out_.null().null().null_list();
      return;
    }
    AnswerWriter owners;
    std::size_t count = 0;
    for (const StreamConsumer& consumer : stream_.consumers(group)) {
      const std::size_t pending = stream_.pending_ranks(group, consumer.name).size();
      if (pending == 0) continue;
      owners.list(2).text(consumer.name).text(std::to_string(pending));
      ++count;
    }
    out_.text(first.front().id.text()).text(last.front().id.text()).list(count).append(owners);
  }

  void list_pending() {
    const std::string_view group = run_.words.text();
    const std::uint64_t now_ms = run_.words.count();
    const std::uint64_t least_idle_ms = run_.words.count();
    const IdRange ids{read_id(run_.words), read_id(run_.words)};
    const std::uint64_t wanted = run_.words.count();
    const StreamView::Owner consumer = run_.words.has_more() ? std::optional(run_.words.text()) : std::nullopt;
    if (!require_group(group)) return;
    AnswerWriter lines;
    std::size_t count = 0;
    RankRange rest = stream_.pending_ranks(group, consumer, ids);
    for (std::uint64_t batch = 16; rest.size() > 0 && count < wanted && may_go_on(lines); batch *= 2) {
      const RankRange part = first_ranks(rest, batch);
      rest.begin = part.end;
      for (const PendingEntry& pending : stream_.pending_at(group, part)) {
        if (count == wanted || pending.idle_ms(now_ms) < least_idle_ms) continue;
        lines.list(4).text(pending.id.text()).text(pending.consumer);
        lines.integer(pending.idle_ms(now_ms)).integer(pending.deliveries);
        ++count;
      }
    }
    out_.list(count).append(lines);
  }

  void describe() {
    const bool is_full = run_.words.flag();
    const std::uint64_t count = run_.words.count();
    if (!require_stream()) return;
    const StreamCounter counter(stream_);
    out_.map(is_full ? 9 : 10).text("length").integer(stream_.length());
    // Clients expect these two fields, but there is no radix tree.
    out_.text("radix-tree-keys").integer(0).text("radix-tree-nodes").integer(0);
    out_.text("last-generated-id").text(counter.state().last_id.text());
    out_.text("max-deleted-entry-id").text(counter.state().highest_deleted.text());
    out_.text("entries-added").integer(counter.entries_added());
    out_.text("recorded-first-entry-id").text(stream_.first_id().text());
    const std::vector<StreamGroup> groups = stream_.groups();
    if (!is_full) {
      out_.text("groups").integer(groups.size());
      describe_end("first-entry", stream_.first_id());
      describe_end("last-entry", stream_.top_id());
      return;
    }
    out_.text("entries");
    answer_entries(run_, first_ranks(stream_.entry_ranks(), count), run_.most_answer_bytes);
    out_.text("groups").list(groups.size());
    for (const StreamGroup& group : groups)
      describe_fully(group, counter, count);
  }

  void list_groups() {
    if (!require_stream()) return;
    const StreamCounter counter(stream_);
    const std::vector<StreamGroup> groups = stream_.groups();
    out_.list(groups.size());
    for (const StreamGroup& group : groups) {
      out_.map(6).text("name").text(group.name).text("consumers").integer(stream_.count_consumers(group.name));
      out_.text("pending").integer(stream_.pending_ranks(group.name, {}).size());
      describe_position(group, counter);
    }
  }

  void list_consumers() {
    const std::string_view group = run_.words.text();
    const std::uint64_t now_ms = run_.words.count();
    if (!require_group(group)) return;
    const std::vector<StreamConsumer> consumers = stream_.consumers(group);
    out_.list(consumers.size());
    for (const StreamConsumer& consumer : consumers) {
      out_.map(3).text("name").text(consumer.name);
      out_.text("pending").integer(stream_.pending_ranks(group, consumer.name).size());
      out_.text("idle").integer(now_ms - std::min(now_ms, consumer.seen_ms));
    }
  }

 private:
  // Call these two after the last word was read. They answer a refusal if they return false.
  bool require_stream() {
    if (!run_.has_valid_words()) return false;
    if (!stream_.exists()) out_.refusal(EditRefusal::no_key);
    return stream_.exists();
  }
  bool require_group(std::string_view group) {
    if (!require_stream()) return false;
    if (stream_.find_group(group)) return true;
    out_.refusal(EditRefusal::no_group);
    return false;
  }

  bool may_go_on(const AnswerWriter& so_far) const noexcept {
    return so_far.size() <= run_.most_answer_bytes && !run_.tree.has_gap();
  }

  void describe_end(std::string_view field, StreamId id) {
    out_.text(field);
    if (stream_.length() == 0) {
      out_.null();
    } else {
      answer_entry(out_, id, stream_.find_entry(id));
    }
  }

  void describe_count(std::string_view field, std::optional<std::uint64_t> count) {
    out_.text(field);
    if (count) {
      out_.integer(*count);
    } else {
      out_.null();
    }
  }

  void describe_position(const StreamGroup& group, const StreamCounter& counter) {
    out_.text("last-delivered-id").text(group.last_delivered.text());
    describe_count("entries-read", group.entries_read);
    describe_count("lag", counter.lag_of(group));
  }

  void describe_pending(std::string_view group, StreamView::Owner consumer, std::uint64_t count) {
    const RankRange all = stream_.pending_ranks(group, consumer);
    const std::vector<PendingEntry> shown = stream_.pending_at(group, first_ranks(all, may_go_on(out_) ? count : 0));
    out_.text("pel-count").integer(all.size()).text("pending").list(shown.size());
    for (const PendingEntry& pending : shown) {
      out_.list(consumer ? 3 : 4).text(pending.id.text());
      if (!consumer) out_.text(pending.consumer);
      out_.integer(pending.delivered_ms).integer(pending.deliveries);
    }
  }

  void describe_fully(const StreamGroup& group, const StreamCounter& counter, std::uint64_t count) {
    out_.map(7).text("name").text(group.name);
    describe_position(group, counter);
    describe_pending(group.name, {}, count);
    const std::vector<StreamConsumer> consumers = stream_.consumers(group.name);
    out_.text("consumers").list(consumers.size());
    for (const StreamConsumer& consumer : consumers) {
      out_.map(4).text("name").text(consumer.name).text("seen-time").integer(consumer.seen_ms);
      describe_pending(group.name, consumer.name, count);
    }
  }

  SequenceRun& run_;
  AnswerWriter& out_;
  StreamView stream_;
};

}  // namespace

void describe_stream(StreamEdit kind, SequenceRun& run) {
  StreamDescriber describer(run);
  switch (kind) {
    case StreamEdit::pending_summary:
      return describer.summarize_pending();
    case StreamEdit::pending:
      return describer.list_pending();
    case StreamEdit::describe:
      return describer.describe();
    case StreamEdit::describe_groups:
      return describer.list_groups();
    case StreamEdit::describe_consumers:
      return describer.list_consumers();
    default:
      run.error = Errc::invalid_argument;
  }
}

}  // namespace dht::base
