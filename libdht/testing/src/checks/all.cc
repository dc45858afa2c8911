// All storage checks and transport checks, and the defaults of their subjects.
#include <vector>

#include <dht/testing/storage_checks.h>

#include "base/no_destructor.h"
#include "storage_tester.h"
#include "transport/tester.h"

namespace dht::testing {

bool StorageSubject::run_until(const std::function<bool()>& condition) { return checks::poll_until(condition); }

std::span<const StorageCheck> storage_checks() {
  static const base::NoDestructor all([] {
    std::vector<StorageCheck> made;
    for (const std::span<const StorageCheck> part :
         {checks::entry_checks(), checks::scan_checks(), checks::expiry_checks(), checks::eviction_checks(),
          checks::partition_checks(), checks::call_checks(), checks::durable_checks(), checks::crash_checks(),
          checks::width_checks(), checks::torn_batch_checks()}) {
      made.insert(made.end(), part.begin(), part.end());
    }
    return made;
  }());
  return *all;
}

bool applies(const StorageCheck& check, StorageSubject& subject, bool crashes) {
  switch (check.needs) {
    case StorageCheck::Needs::nothing:
      return true;
    case StorageCheck::Needs::durable:
      return subject.storage().is_durable();
    case StorageCheck::Needs::crashes:
      return subject.storage().is_durable() && crashes;
    case StorageCheck::Needs::threads:
      return subject.allows_threads();
  }
  return false;
}

bool TransportSubject::run_until(const std::function<bool()>& condition) { return checks::poll_until(condition); }

std::span<const TransportCheck> transport_checks() {
  static const base::NoDestructor all([] {
    using namespace checks::transport;
    std::vector<TransportCheck> made;
    for (const std::span<const TransportCheck> part : {frame_checks(), connection_checks(), limit_checks()})
      made.insert(made.end(), part.begin(), part.end());
    return made;
  }());
  return *all;
}

}  // namespace dht::testing
