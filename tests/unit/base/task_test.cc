#include "base/task.h"

#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>

namespace {

using dht::base::Reply;
using dht::base::Task;
using dht::base::TaskScope;

/// Keeps the handlers of the questions, so that a test chooses when and how often each is answered.
struct Questions {
  std::deque<dht::Function<void(int)>> answer;

  Task<int> ask() {
    Task<int> task;
    answer.emplace_back(task.handler());
    return task;
  }
};

Task<int> sum_of_answers(Questions* questions, int count) {
  int sum = 0;
  for (int i = 0; i < count; ++i) {
    const int answer = co_await questions->ask();
    if (answer < 0) throw std::domain_error("negative");
    sum += answer;
  }
  co_return sum;
}

struct Holder {
  std::shared_ptr<int> owned;
};

Task<int> hold(Questions* questions, Holder holder) {
  const int answer = co_await sum_of_answers(questions, 1);
  co_return answer + *holder.owned;
}

Holder holder_of(const std::shared_ptr<int>& owned) { return {owned}; }

Task<int> hold_in_each_form(Questions* questions, std::shared_ptr<int> owned) {
  const Holder named{owned};
  co_await hold(questions, named);
  int result = co_await hold(questions, holder_of(owned));
  if (result != 0) result = co_await hold(questions, holder_of(owned));
  result = result == 0 ? 0 : co_await hold(questions, {owned});
  if (result != 0) co_return co_await hold(questions, holder_of(owned));
  co_return 0;
}

Task<int> count_ready_tasks(int count) {
  int sum = 0;
  for (int i = 0; i < count; ++i) {
    const int none = co_await sum_of_answers(nullptr, 0);
    sum += none + 1;
  }
  co_return sum;
}

TEST_CASE("a task begins at once, and continues inside the call of its handler") {
  Questions questions;
  TaskScope scope;
  std::vector<int> results;
  scope.start(sum_of_answers(&questions, 2), [&](int sum) { results.push_back(sum); });
  REQUIRE(questions.answer.size() == 1);
  questions.answer[0](3);
  REQUIRE(questions.answer.size() == 2);
  CHECK(results.empty());
  questions.answer[1](4);
  CHECK(results == std::vector{7});
}

TEST_CASE("tasks that need not wait end inside start, and need no stack") {
  TaskScope scope;
  int result = 0;
  scope.start(count_ready_tasks(100'000), [&](int count) { result = count; });
  CHECK(result == 100'000);
}

TEST_CASE("the first call of a task's handlers wins") {
  Task<Reply<std::string>> task;
  const auto answer = task.handler();
  const auto time_out = task.handler();
  time_out(make_error_code(dht::Errc::outcome_unknown), std::string("late"));
  answer(std::error_code(), std::string("value"));
  Reply<std::string> result;
  TaskScope scope;
  scope.start(std::move(task), [&](Reply<std::string> reply) { result = std::move(reply); });
  CHECK(result.error == dht::Errc::outcome_unknown);
  CHECK(result.value == "late");
}

TEST_CASE("each temporary of an allowed co_await is destroyed once, wherever the task is cancelled") {
  constexpr std::size_t kWaits = 5;
  for (std::size_t answered = 0; answered <= kWaits; ++answered) {
    CAPTURE(answered);
    const auto owned = std::make_shared<int>(1);
    // A count that is too low must fail the check, and not free the number.
    const std::vector<std::shared_ptr<int>> spares(2 * kWaits, owned);
    const long before = owned.use_count();
    Questions questions;
    bool is_done = false;
    {
      TaskScope scope;
      scope.start(hold_in_each_form(&questions, owned), [&](int) { is_done = true; });
      for (std::size_t i = 0; i < answered; ++i)
        questions.answer.at(i)(1);
    }
    questions.answer.back()(1);
    CHECK(is_done == (answered == kWaits));
    CHECK(owned.use_count() == before);
  }
}

TEST_CASE("the handler of a task's result may destroy the scope, and so cancel the other tasks") {
  Questions questions;
  auto scope = std::make_unique<TaskScope>();
  int results = 0;
  for (int i = 0; i < 2; ++i) {
    scope->start(sum_of_answers(&questions, 1), [&](int) {
      scope.reset();
      ++results;
    });
  }
  questions.answer[0](1);
  questions.answer[1](1);
  CHECK(results == 1);
}

TEST_CASE("an exception in a task reaches the caller of the handler") {
  Questions questions;
  TaskScope scope;
  bool is_done = false;
  scope.start(hold(&questions, {std::make_shared<int>()}), [&](int) { is_done = true; });
  CHECK_THROWS_AS(questions.answer[0](-1), std::domain_error);
  CHECK_FALSE(is_done);
}

}  // namespace
