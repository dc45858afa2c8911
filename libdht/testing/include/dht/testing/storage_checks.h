// The checks that every storage must pass, for the rules of dht/storage.h. They cause no disk errors or damage.
//
// A test derives a class from StorageSubject, and runs each check against a new object of that class, with an empty
// storage. The checks need no test framework.
//
//   for (const StorageCheck& check : storage_checks()) {
//     MySubject subject;
//     if (!applies(check, subject)) continue;
//     if (const std::optional<std::string> wrong = check.run(subject)) ...
//   }
//
// Thread rule: one thread uses a subject and its check. If `allows_threads` is true, some checks start more threads,
// which call the storage.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <dht/storage.h>

namespace dht::testing {

class StorageSubject {
 public:
  virtual ~StorageSubject() = default;
  virtual Storage& storage() = 0;
  /// Closes the storage and opens it again, as a restarted process does. No partition is open at that time.
  virtual void reopen() = 0;
  /// Simulates a crash: the next `reopen` must find what a crash at this moment leaves. Open partitions are closed
  /// before `reopen`. Until then their calls may fail, and their writes must not stay. Returns false if the subject
  /// cannot crash.
  virtual bool crash() { return false; }
  /// Waits until calls under way make `condition` true. Returns false if that never happens. The default is for
  /// storages with their own threads. If the test drives a scheduler, run the scheduler here.
  virtual bool run_until(const std::function<bool()>& condition);
  /// Whether the storage may be used by several threads.
  virtual bool allows_threads() const { return false; }
  /// Whether what was synced for `SyncPurpose::answer` survives a `crash`.
  virtual bool keeps_answers() const { return true; }
  /// Whether `crash` works while another thread is inside `apply`, for example because both take the storage's lock.
  /// Otherwise the checks miss a storage that commits each change of a batch alone.
  virtual bool can_crash_during_calls() const { return false; }
};

struct StorageCheck {
  /// What a storage must have for this check to apply.
  enum class Needs : std::uint8_t { nothing, durable, crashes, threads };
  std::string_view name{};  ///< the behaviour that is checked
  Needs needs = Needs::nothing;
  /// Returns nullopt if all is well, otherwise a sentence that says what is wrong.
  std::optional<std::string> (*run)(StorageSubject& subject) = nullptr;
};

std::span<const StorageCheck> storage_checks();

/// Whether the check applies to the subject's storage. `crashes`: whether the subject can crash.
bool applies(const StorageCheck& check, StorageSubject& subject, bool crashes = false);

}  // namespace dht::testing
