// PipelineRound: some clients each send one pipeline of reads and writes at the same time, on fresh keys. A client
// writes its own keys, and reads those that the others write at about the same position. So the round contains store
// buffering (`SET mine`, `GET other`), message passing and `GET data`, `DEL lock`, in all forms of the commands.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "order_history.h"

namespace sim::server {

class PipelineRound {
 public:
  struct Shape {
    std::string name;        ///< the prefix of the keys
    std::size_t length = 0;  ///< of the first client's pipeline
    unsigned write_percent = 50;
    unsigned plain_percent = 50;    ///< the share of requests that can join a group
    bool has_large_values = false;  ///< a few writes fill a group
    bool shares_keys = true;        ///< false: a client reads only its own keys
  };

  /// Plans the pipelines. `locks` are existing strings that nobody else uses, and the round may delete them.
  PipelineRound(Observations& seen, const std::vector<Client*>& clients, Shape shape, Words locks, std::uint64_t seed);

  /// Sends up to `count` further requests of each pipeline. Returns false if none is left.
  bool send(std::size_t count);
  /// Reads each key once more. `reader` must speak the Redis protocol.
  void read_all(Client& reader);
  bool is_answered() const noexcept { return unanswered_ == 0; }
  /// Call this when all requests are sent and answered.
  void judge();
  /// The strings that exist for certain, and that no late write can change.
  Words settled_strings() const;

 private:
  enum class Type : std::uint8_t { string, hash, lock };
  struct Key {
    std::string name;
    Type type = Type::string;
    std::vector<OrderHistory::Index> writes{};  ///< in their order. The n-th one writes n, or deletes the lock
  };
  struct Step {
    bool writes = false;
    bool is_plain = false;
    std::vector<Key*> keys{};
  };
  struct Pipeline {
    Client& client;
    std::vector<Step> steps{};
    std::size_t sent = 0;
  };
  /// What a read has replied for one key.
  struct Sight {
    OrderHistory::Index read = 0;
    const Key* key = nullptr;
    bool exists = false;
    std::size_t value = 0;  ///< zero if the command does not tell it
  };

  void plan_writes(Pipeline& pipeline, std::size_t length);
  Key* draw_written_key(const Pipeline& pipeline);
  void plan_reads(Pipeline& pipeline);
  Key* draw_read_key(const Pipeline& reader, std::size_t position);
  bool draws_second_key(const Step& step) { return !step.is_plain && dice_.percent(40); }

  std::string next_value(const Key& key);
  Request draw_write(const Client& client, const Step& step);
  Request draw_read(const Client& client, const Step& step);
  void send_step(Client& client, const Step& step);
  void note_sights(OrderHistory::Index read, const Step& step, const Reply& reply);
  void add_constraints(const Sight& sight);

  Observations& seen_;
  const Shape shape_;
  Words locks_;
  Dice dice_;
  std::deque<Key> keys_;
  std::vector<Pipeline> pipelines_;
  OrderHistory history_;
  std::vector<Sight> sights_;
  std::size_t unanswered_ = 0;
};

}  // namespace sim::server
