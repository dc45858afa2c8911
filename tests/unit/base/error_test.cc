#include <ostream>  // doctest prints an std::error_code
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>

namespace dht {

TEST_CASE("every error code has a message of its own") {
  CHECK(std::string(error_category().name()) == "dht");
  std::set<std::string> sentences;
  for (int code = static_cast<int>(Errc::not_applied); code <= static_cast<int>(kLastErrc); ++code) {
    const std::string sentence = error_category().message(code);
    CHECK(sentence.size() > 20);
    CHECK(sentence.find("unknown") == std::string::npos);
    CHECK(sentences.insert(sentence).second);
  }
  CHECK(error_category().message(4711) == "unknown error 4711");
}

TEST_CASE("the message of an unknown outcome advises only a retry that is safe") {
  const std::string message = make_error_code(Errc::outcome_unknown).message();
  CHECK(message.ends_with("it may still be applied, so retry only with a condition on the version"));
}

TEST_CASE("the message about keys in different slots names the remedy") {
  CHECK(make_error_code(Errc::different_slots).message().find("dht raise-protocol") != std::string::npos);
}

TEST_CASE("an Errc converts to std::error_code and can be compared with one") {
  const std::error_code code = Errc::conflict;
  CHECK(code);
  CHECK(code == Errc::conflict);
  CHECK(code != Errc::stopped);
  CHECK(code.category() == error_category());
}

TEST_CASE("a status without an error is a success") {
  CHECK_FALSE(Status{});
  CHECK(Status{Errc::unreachable, "nobody there"});
}

}  // namespace dht
