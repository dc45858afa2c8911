#include "model/key_events.h"

#include "model/collection.h"
#include "model/edit.h"
#include "model/sorted_set.h"

namespace dht::base {
namespace {

KeyEvent event_of_sorted_set(SortedSetEdit kind, std::string_view words) noexcept {
  const std::string_view first = take_item(words).value_or("");
  switch (kind) {
    case SortedSetEdit::put: {
      const ScoreOptions options{first.empty() ? std::uint8_t{0} : static_cast<std::uint8_t>(first.front())};
      return options.has(ScoreOptions::increments) ? KeyEvent::zincr : KeyEvent::zadd;
    }
    case SortedSetEdit::erase_scores:
      return KeyEvent::zremrangebyscore;
    case SortedSetEdit::erase_ranks:
      return KeyEvent::zremrangebyrank;
    case SortedSetEdit::erase_names:
      return KeyEvent::zremrangebylex;
    case SortedSetEdit::pop_ranks:
      return first.starts_with('-') ? KeyEvent::zpopmax : KeyEvent::zpopmin;
    default:
      return KeyEvent::zrem;
  }
}

KeyEvent event_of_edit(std::string_view edit) noexcept {
  if (const auto kind = sorted_set_kind_of(edit)) return event_of_sorted_set(*kind, edit.substr(1));
  if (kind_of_edit(edit) == kSlice) return KeyEvent::set;
  if (kind_of_edit(edit) == kSetBit) return KeyEvent::setbit;
  if (kind_of_edit(edit) == kAddWithin) return KeyEvent::incrby;
  switch (kind_of_edit(edit)) {
    case Edit::Kind::put_fields:
    case Edit::Kind::put_absent_fields:
      return KeyEvent::hset;
    case Edit::Kind::erase_fields:
      return KeyEvent::hdel;
    case Edit::Kind::add_to_field:
      return KeyEvent::hincrby;
    case Edit::Kind::add_float_to_field:
      return KeyEvent::hincrbyfloat;
    case Edit::Kind::add_members:
      return KeyEvent::sadd;
    case Edit::Kind::erase_members:
      return KeyEvent::srem;
    case Edit::Kind::pop_members:
      return KeyEvent::spop;
    case Edit::Kind::append:
      return KeyEvent::append;
    default:
      return KeyEvent::setrange;
  }
}

}  // namespace

void append_events(const TransactionStep& step, std::string_view of_edit, bool existed, bool exists,
                   std::string& events) {
  using Action = TransactionStep::Action;
  if (!step.events.empty()) {
    events += step.events;
    return;
  }
  const auto add = [&events](KeyEvent event) { events += std::to_underlying(event); };
  if (step.action == Action::put) add(KeyEvent::set);
  if (step.action == Action::add) add(KeyEvent::incrby);
  if (step.action == Action::edit && of_edit.empty()) add(event_of_edit(step.value));
  events += of_edit;
  if (!exists) return add(KeyEvent::del);
  if (step.action == Action::expire) return add(step.ttl == Ttl() ? KeyEvent::persist : KeyEvent::expire);
  // An addition and an edit give their TTL only to a new entry.
  if (step.ttl.kind() == Ttl::Kind::after && (step.action == Action::put || !existed)) add(KeyEvent::expire);
}

}  // namespace dht::base
