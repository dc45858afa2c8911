// run_storage_checks: runs the checks of dht/testing/storage_checks.h as subcases of doctest.
//
// Thread rule: one thread.
#pragma once

#include <array>
#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/storage_checks.h>

namespace dht::testing {

/// The library's storages refuse changes that a node never makes, although dht/storage.h does not demand that.
inline void check_invalid_changes_are_refused(StorageSubject& subject) {
  const auto partition = subject.storage().open(ClusterId{1}, 0);
  const auto error_of = [&](const StorageChange& change) {
    const std::array changes{StorageChange{.key = "valid", .version = 1}, change};
    std::optional<StorageWriteResult> result;
    result = partition->apply(changes, "state", [&result](StorageWriteResult later) { result = later; });
    REQUIRE(subject.run_until([&result] { return result.has_value(); }));
    return result->error;
  };
  CHECK(error_of({.key = std::string(kMaxKeyBytes + 1, 'k'), .version = 1}) == Errc::too_large);
  CHECK(error_of({.key = "no version"}) == Errc::invalid_argument);
  CHECK(partition->statistics().entries == 0);
  CHECK(partition->state().empty());
}

/// Call this alone in a TEST_CASE. Each check is a subcase with its own subject. `crashes`: subjects of this kind can
/// crash.
template <typename MakeSubject>
void run_storage_checks(MakeSubject make_subject, bool crashes = false) {
  for (const StorageCheck& check : storage_checks()) {
    SUBCASE(std::string(check.name).c_str()) {
      const auto subject = make_subject();
      if (!applies(check, *subject, crashes)) continue;
      const std::optional<std::string> wrong = check.run(*subject);
      CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
    }
  }
  SUBCASE("invalid changes are refused") { check_invalid_changes_are_refused(*make_subject()); }
}

}  // namespace dht::testing
