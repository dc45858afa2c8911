// PrivateStateHome: gives a test program its own XDG_STATE_HOME, and empties it after each test case and subcase.
//
// Nodes keep their member files there, and a stale file changes how a later node on the same port starts. The first
// node that writes a file creates the directory, so most test programs never do.
//
// Thread rule: doctest constructs it before any test starts a thread.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <random>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

namespace dht::testing {

class PrivateStateHome final : public doctest::IReporter {
 public:
  explicit PrivateStateHome(const doctest::ContextOptions& /*options*/) {
    std::random_device random;
    const std::string name = "dht-state-" + std::to_string(random()) + "-" + std::to_string(random());
    path_ = std::filesystem::absolute(std::filesystem::temp_directory_path() / name);
    setenv("XDG_STATE_HOME", path_.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): no other thread exists yet
  }

  void test_case_reenter(const doctest::TestCaseData& /*test*/) override { clear(); }
  void test_case_end(const doctest::CurrentTestCaseStats& /*stats*/) override { clear(); }

  void report_query(const doctest::QueryData& /*query*/) override {}
  void test_run_start() override {}
  void test_run_end(const doctest::TestRunStats& /*stats*/) override {}
  void test_case_start(const doctest::TestCaseData& /*test*/) override {}
  void test_case_exception(const doctest::TestCaseException& /*exception*/) override {}
  void test_case_skipped(const doctest::TestCaseData& /*test*/) override {}
  void subcase_start(const doctest::SubcaseSignature& /*subcase*/) override {}
  void subcase_end() override {}
  void log_assert(const doctest::AssertData& /*assertion*/) override {}
  void log_message(const doctest::MessageData& /*message*/) override {}

 private:
  void clear() const {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  std::filesystem::path path_;
};

}  // namespace dht::testing
