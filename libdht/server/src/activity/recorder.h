// Recorder: the open connections of one worker, what each identity has used lately, and samples of the keys.
//
// A request costs two counters. The worker's sweeps add up the rest, and a report does all sorting. The samples are a
// ring of fixed size, and their rate follows the load, so that the ring covers the window.
//
// Unlike a sketch, samples can be filtered by the operator's prefix, and give the load of any prefix of keys. Each key
// of a pipeline, batch or transaction is one operation. Listings, waiting reads and pub/sub count only as requests. An
// EVAL counts as a write, even if the script only reads.
//
// Thread rule: the const methods may be called from any thread, the others from the worker's.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "activity/activity.h"
#include "base/accounting/flow.h"

namespace dhtd::activity {

class Client;

/// Reports describe this time.
inline constexpr std::chrono::seconds kWindow{5};

/// What the connections of one identity have used. The recorder's lock guards `seconds`.
struct Sender {
  const Identity identity;
  std::array<Usage, kWindow.count() + 1> seconds{};  ///< the first one is not over yet
};

struct KeySample {
  dht::Instant at{};
  std::string key{};          ///< the beginning of a key of the table
  std::size_t rest_hash = 0;  ///< of the other bytes; zero if there are none
  std::uint32_t weight = 0;   ///< the number of operations that it stands for
  bool writes = false;
  std::shared_ptr<const Sender> sender{};
};

class Recorder final : public dht::base::KeySampler {
 public:
  static constexpr std::size_t kMostSamples = 2048;
  /// Beside those of open connections, and one for the others of each account.
  static constexpr std::size_t kMostSenders = 4096;

  /// `activity` must exist as long as the worker runs.
  explicit Recorder(Activity& activity) : activity_(activity), second_began_(activity.options().now()) {}

  /// Call this at least once a second, after all clients have reported their usage.
  void tick();

  /// Each comes with the time that it covers.
  std::pair<std::vector<KeySample>, dht::Duration> samples() const;
  std::pair<std::vector<std::pair<Identity, Usage>>, dht::Duration> usage() const;
  void add_connections_to(std::vector<ConnectionFacts>& all, std::string_view prefix) const;
  bool close(std::uint64_t id) const;
  std::map<const access::Account*, std::uint64_t> requests_by_account() const;

 private:
  friend class Client;

  void sample(dht::base::Flow& flow, std::string_view key, bool writes) override;
  void draw_gap();
  std::shared_ptr<Sender> sender_for(const Identity& identity) DHT_REQUIRES(mutex_);
  void merge_light_senders() DHT_REQUIRES(mutex_);
  /// Limits the slow requests of a second, except for ever slower ones.
  bool admit_slow(dht::Duration duration);

  Activity& activity_;
  std::minstd_rand random_;
  std::uint32_t mean_gap_ = 1;   ///< keys for each sample
  std::int64_t drawn_keys_ = 0;  ///< in this second, with those of `keys_until_sample`
  std::size_t samples_at_gap_ = 0;
  std::size_t slow_in_second_ = 0;
  dht::Duration slowest_in_second_{};
  dht::Instant busy_until_{};  ///< when the last timed request ended that was answered at once
  dht::Instant second_began_;

  mutable dht::base::Mutex mutex_;
  std::map<std::uint64_t, Client*> clients_ DHT_GUARDED_BY(mutex_);
  std::map<Identity, std::shared_ptr<Sender>> senders_ DHT_GUARDED_BY(mutex_);
  std::size_t senders_since_merge_ DHT_GUARDED_BY(mutex_) = 0;
  std::map<const access::Account*, std::uint64_t> reported_requests_ DHT_GUARDED_BY(mutex_);
  std::array<dht::Duration, kWindow.count()> second_lengths_ DHT_GUARDED_BY(mutex_){};
  std::vector<KeySample> samples_ DHT_GUARDED_BY(mutex_);
  std::size_t sample_count_ DHT_GUARDED_BY(mutex_) = 0;
};

}  // namespace dhtd::activity
