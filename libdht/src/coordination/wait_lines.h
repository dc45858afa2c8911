// WaitLines: the callers that wait until a key has something to take, in their order. Each line has one waiting read,
// however long it is. A change wakes only as many waiters as can succeed, and each of them then sends an ordinary
// request. So the primary stores nothing about a waiter, and takes nothing out for it.
//
// A waiter is *busy*, *asleep* or *paused*. One that a line has woken has a *turn* there until it sleeps or leaves.
//
// Thread rule: any thread. Only its owner uses a busy Waiter. `Waiter::wake` is called on any thread, with no lock
// held.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <dht/collections.h>

#include "table/table_user.h"

namespace dht::coordination {

/// Waiters with equal interests in a key share a line.
struct Interest {
  enum class Sharing : std::uint8_t {
    by_element,  ///< a change wakes a waiter for each element of the collection
    in_turn,     ///< it wakes one after the other, until one finds nothing
    by_all,
  };

  Sharing sharing = Sharing::by_element;
  ValueType type = ValueType::list;
  std::string group{};
};

struct WaitLine;

class Waiter : public std::enable_shared_from_this<Waiter> {
 public:
  /// Stands for a key if the cause is the alarm, an interrupt, or an error of a waiting read.
  static constexpr std::size_t kNoKey = SIZE_MAX;

  virtual ~Waiter() = default;
  /// The waiter is busy now. `key` is an index into its keys.
  virtual void wake(std::size_t key) = 0;

  // Tell these while the waiter is busy. A turn without a note goes back to its line.
  /// This version of the entry has nothing to take.
  void note_empty(std::size_t key, Version version) noexcept;
  /// It has taken something, or needs no further turn for this version.
  void note_used(std::size_t key) noexcept;

 private:
  friend class WaitLines;
  friend struct WaitLine;

  enum class State : std::uint8_t { busy, asleep, paused };
  enum class Note : std::uint8_t { none, empty, used };
  struct Place {
    Waiter* waiter = nullptr;
    std::shared_ptr<WaitLine> line{};
    std::list<Place*>::iterator in_line{};
    Note note = Note::none;
    std::optional<Version> empty_at{};
    std::optional<Version> woken_for{};
  };

  std::vector<Place> places_;
  std::shared_ptr<Waiter> joined_self_;
  std::unique_ptr<Scheduler::Timer> alarm_;
  Place* turn_ = nullptr;
  State state_ = State::busy;
  bool is_interrupted_ = false;
};

class WaitLines final : public base::TableUser, public std::enable_shared_from_this<WaitLines> {
 public:
  /// Use `TableUser::make`. Waiters need a table with a `time_source` and with kSharedKeysProtocol.
  explicit WaitLines(Table& table) : TableUser(table), scheduler_(table.time_source()) {}

  Scheduler* scheduler() const noexcept { return scheduler_; }

  /// Keeps the busy waiter alive until it leaves. Returns false if it should sleep at once, behind the others that wait
  /// for an element of its first key.
  bool join(Waiter& waiter, std::span<const std::string> keys, const Interest& interest);
  void sleep(Waiter& waiter, std::optional<Duration> alarm);
  /// The waiter keeps its turn, and only the time or an interrupt wakes it.
  void pause(Waiter& waiter, Duration time);
  /// Wakes the waiter now, or as soon as it is no longer busy.
  void interrupt(Waiter& waiter);
  /// In any state. A call of `wake` may still be on its way.
  void leave(Waiter& waiter);

 private:
  using LinePtr = std::shared_ptr<WaitLine>;
  /// What is left to do after the lock is released.
  struct Effects {
    std::vector<std::pair<std::shared_ptr<Waiter>, std::size_t>> wakes{};
    std::vector<std::pair<LinePtr, Version>> reads{};
    std::vector<OperationId> cancels{};
  };

  void change(auto under_lock);
  void start_read(const LinePtr& line, Version known);
  void on_read(const LinePtr& line, std::error_code error, const std::optional<Entry>& entry);
  void on_table_end() noexcept override;

  // These need the lock.
  void set_alarm(Waiter& waiter, std::optional<Duration> time);
  static void set_state(Waiter& waiter, Waiter::State state) noexcept;
  static void rouse(Waiter& waiter, Effects& effects);
  static void end_turn(Waiter& waiter) noexcept;
  static void offer_turn(Waiter::Place& place, Effects& effects);
  void serve(const LinePtr& line, Effects& effects);
  void keep_reading(const LinePtr& line, Effects& effects);

  Scheduler* const scheduler_;
  std::mutex mutex_;  ///< guards the members below, the lines, and the waiters that are not busy
  std::unordered_map<std::string, LinePtr> lines_;
  std::size_t lingering_ = 0;  ///< the lines without waiters
};

}  // namespace dht::coordination
