// The checks that every transport must pass, for the rules of dht/transport.h.
//
// A test derives a class from TransportSubject, and runs each check against a new object of that class. The checks need
// no test framework. They do not test authentication, protocol versions, or a network that loses packets.
//
//   for (const TransportCheck& check : transport_checks()) {
//     MySubject subject;
//     if (const std::optional<std::string> wrong = check.run(subject)) ...
//   }
//
// Thread rule: one thread uses a subject and its check. The transports may call their receivers on other threads.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <dht/transport.h>

namespace dht::testing {

class TransportSubject {
 public:
  struct Endpoint {
    std::unique_ptr<Transport> transport{};
    Address address{};  ///< where the subject's other transports reach this one after its `start`
  };

  virtual ~TransportSubject() = default;
  /// Makes a transport with an address of its own. The check starts, stops and destroys the transport.
  virtual Endpoint make_transport() = 0;
  /// An address at which nothing listens.
  virtual Address unused_address() = 0;
  /// How many bytes one connection can queue; at least 64 KiB. Some checks send several times as much.
  virtual std::size_t max_queue_bytes() const = 0;
  /// Waits until `condition` is true. Returns false if that never happens. The default is for transports with their own
  /// threads, and waits up to a minute. If the test drives an event loop, run the loop here.
  virtual bool run_until(const std::function<bool()>& condition);
};

struct TransportCheck {
  std::string_view name{};  ///< the rule that is checked
  /// Returns nullopt if the transport keeps the rule, otherwise an error message.
  std::optional<std::string> (*run)(TransportSubject& subject) = nullptr;
};

std::span<const TransportCheck> transport_checks();

}  // namespace dht::testing
