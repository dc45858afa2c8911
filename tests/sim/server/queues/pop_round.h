// PopRound: pushes, blocking pops and moves on three lists or three sorted sets, in any partitions.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "../forms.h"
#include "pop_history.h"
#include "queue_round.h"

namespace sim::server {

class PopRound final : public QueueRound {
 public:
  explicit PopRound(Parts parts);

  std::string conclude() override;

 private:
  using Pop = PopHistory::Pop;

  struct Consumer {
    Client* client = nullptr;
    Pop* pop = nullptr;  ///< in flight
    bool blocks = false;
    std::chrono::milliseconds timeout{};
    Form form = Form::pipeline;

    bool waits_for_ever() const noexcept { return pop != nullptr && blocks && timeout == 0ms; }
  };

  void step() override;
  void push(Client& client, const std::vector<std::size_t>& keys, std::size_t most_elements);
  void pop(Consumer& consumer);
  Words draw_pop_command(Consumer& consumer);
  void take(Consumer& consumer, const Reply& reply);
  void take_element(const Consumer& consumer, const Reply& reply);
  void take_disconnection(const Consumer& consumer);

  bool has_requests() const;
  void read_keys();
  std::string find_idle_waiter() const;
  void check();

  const bool pops_first_ = dice_.percent(50);  ///< pops take the head, or the lowest score
  PopHistory history_;
  Words keys_;
  std::vector<Client*> producers_;
  std::vector<Consumer> consumers_;
  std::size_t elements_ = 0;
  bool has_final_contents_ = false;
  bool is_checked_ = false;
  std::array<std::optional<Words>, PopHistory::kKeys> contents_;  ///< by the last reads, in the order of pops
  std::string obstacle_;
};

}  // namespace sim::server
