// Service discovery. Each instance of a service keeps an entry alive, and its callers mirror these entries. The entry
// of an instance that dies expires, and so leaves every caller's list.
//
//   Registration self{table, "mail", "10.0.0.7:25"};   // in the instance; call `self.renew()` every few seconds
//   ServiceDirectory services{table};                  // in a caller
//   connect_to_one_of(services.addresses("mail"));
//
// Errors of the table are thrown, as std::system_error.
//
// Thread rule: one thread for each Registration. Any thread may use a ServiceDirectory.
#pragma once

#include <chrono>
#include <string>
#include <system_error>
#include <vector>

#include <dht/mirror.h>
#include <dht/table.h>

/// The hash tag puts all entries into one partition, so a mirror has to ask only that one.
inline std::string prefix_of_service(const std::string& service) { return "{services}/" + service + "/"; }

class Registration {
 public:
  Registration(dht::Table& table, const std::string& service, const std::string& address,
               std::chrono::milliseconds lifetime = std::chrono::seconds(10))
      : table_(table), key_(prefix_of_service(service) + address), address_(address), lifetime_(lifetime) {
    renew();
  }
  ~Registration() {
    std::error_code ignored;  // if the entry is not erased, it expires
    table_.erase(key_, {}, ignored);
  }
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  /// Call it about three times in each lifetime. It also brings back an entry that has expired.
  void renew() { table_.put(key_, address_, {.ttl = lifetime_}); }

 private:
  dht::Table& table_;
  const std::string key_;
  const std::string address_;
  const std::chrono::milliseconds lifetime_;
};

class ServiceDirectory {
 public:
  explicit ServiceDirectory(dht::Table& table) : mirror_(table, "{services}/") {}

  /// Asks no server. During an outage it returns the instances that were alive before.
  std::vector<std::string> addresses(const std::string& service) const {
    std::vector<std::string> found;
    for (const auto& [key, entry] : mirror_.entries(prefix_of_service(service)))
      found.emplace_back(entry.value.view());
    return found;
  }

 private:
  dht::Mirror mirror_;
};
