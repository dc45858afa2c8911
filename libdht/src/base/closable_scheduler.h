// ClosableScheduler: passes tasks on to another scheduler until `close()`. Once `close()` has returned, none of these
// tasks runs or will run. So a node that uses the program's own event loop can be destroyed at any moment.
//
// Thread rule: as Scheduler. `close()` waits for a running task, so a task must not call it.
#pragma once

#include <memory>

#include <dht/scheduler.h>

namespace dht::base {

class ClosableScheduler final : public Scheduler {
 public:
  explicit ClosableScheduler(Scheduler& behind);
  ~ClosableScheduler() override;

  void close();

  Instant now() const override { return behind_.now(); }
  std::uint64_t wall_ms() const override { return behind_.wall_ms(); }
  void post(Function<void()> task) override;
  [[nodiscard]] std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override;
  bool runs_on_this_thread() const noexcept override { return behind_.runs_on_this_thread(); }
  bool is_virtual() const noexcept override { return behind_.is_virtual(); }
  std::uint64_t random() override { return behind_.random(); }

 private:
  struct Gate;
  static Function<void()> gated(std::shared_ptr<Gate> gate, Function<void()> task);

  Scheduler& behind_;
  std::shared_ptr<Gate> gate_;  ///< shared with the tasks that wait in `behind_`
};

}  // namespace dht::base
