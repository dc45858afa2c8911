// RedisSession: input in any parts, the order of commands and replies, and clients that misbehave. tests/redis compares
// the replies themselves with those of Redis.
#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/held_table.h"
#include "support/redis_wire.h"

namespace dhtd::testing {
namespace {

using dht::testing::FakeTable;
using listener::SessionEnd;

TEST_CASE("a pipeline has the same replies wherever it is cut") {
  const std::string pipeline = resp_command({"SET", "a", "1\r\n$2"}) + "*0\r\n\r\nECHO \"x\\ty\"\r\n" +
                               resp_command({"MULTI"}) + resp_command({"APPEND", "a", ""}) +
                               resp_command({"MGET", "a", "b"}) + resp_command({"EXEC"}) + "*1\r\n:";
  const std::string replies =
      "+OK\r\n$3\r\nx\ty\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:5\r\n*2\r\n$5\r\n1\r\n$2\r\n$-1\r\n-ERR Protocol "
      "error: expected '$', got ':'\r\n";
  for (std::size_t cut = 0; cut < pipeline.size(); ++cut) {
    for (const std::size_t part : {std::size_t{1}, pipeline.size()}) {
      CAPTURE(cut);
      ServiceOver<FakeTable> server;
      server.wire.send(pipeline.substr(0, cut));
      for (std::size_t at = cut; at < pipeline.size(); at += part)
        server.wire.send(pipeline.substr(at, part));
      CHECK(server.wire.receive() == replies);
      CHECK(server.wire.session().end() == SessionEnd::linger);
    }
  }
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>,
                  "a command with very many keys runs in slices, and is refused only as a whole") {
  service.exec_by_slot = true;
  const auto ask = [this](std::string command, std::string_view value, std::string_view last) {
    const std::size_t words = value.empty() ? 1 : 2;
    command =
        "*" + std::to_string(1 + words * 12'001) + "\r\n$" + std::to_string(command.size()) + "\r\n" + command + "\r\n";
    const auto add = [&command](std::string_view word) {
      command.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    };
    for (int i = 0; i <= 12'000; ++i) {
      add(i == 12'000 ? std::string(last) : (i % 2 == 0 ? "{tag}" : "") + std::to_string(i));
      if (words == 2) add(i == 12'000 ? "last" : value);
    }
    wire.send(command);
    return wire.receive();
  };
  CHECK(ask("MSET", "v", std::string(70'000, 'k')).find("--max-key-bytes") != std::string::npos);
  CHECK(table.size() == 0);
  CHECK(ask("MSET", "v", "{tag}0") == "+OK\r\n");
  CHECK(table.get("{tag}0")->value == "last");
  CHECK(ask("EXISTS", "", "1") == ":12001\r\n");
  CHECK(ask("DEL", "", "1") == ":12000\r\n");
  CHECK(table.size() == 0);
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "parsed words survive while the input grows, moves and shrinks") {
  const std::string next = resp_command({"ECHO", "next"});
  for (const std::size_t size : {0U, 9U, 10U, 99U, 100U, 512U, 513U, 200'000U}) {
    const std::string text(size, 'x');
    const std::string echo = resp_command({"ECHO", text});
    wire.send(echo.substr(0, 14));
    wire.send(echo.substr(14) + next.substr(0, 14));
    wire.send(next.substr(14));
    CHECK(wire.receive() == '$' + std::to_string(size) + "\r\n" + text + "\r\n$4\r\nnext\r\n");
  }
}

TEST_CASE("a command is found only by its whole name") {
  for (const redis::Command& command : redis::all_commands()) {
    const std::string name(command.name);
    CHECK(redis::command_named(dht::base::to_upper(name[0]) + name.substr(1)) == &command);
    CHECK(redis::command_named('?' + name.substr(1)) == nullptr);
    CHECK(redis::command_named('\0' + name) == nullptr);
  }
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "an array that is announced and never sent ends by the time-out") {
  wire.send("*1000000\r\n$3\r\nDEL\r\n");
  CHECK(wire.receive().empty());
  CHECK(wire.session().phase() == listener::Phase::body);
  wire.session().time_out();
  CHECK(wire.receive().starts_with("-ERR Protocol error"));
  CHECK(wire.session().end() == SessionEnd::linger);
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>,
                  "at the end of the input complete commands run, and an incomplete one does not") {
  wire.send("MSET a 1 b 2\nINCR a\nINCR b");
  wire.session().end_of_input();
  CHECK(wire.receive() == "+OK\r\n:2\r\n");
  CHECK(wire.session().end() == SessionEnd::linger);
  CHECK(table.get("b")->value == "2");
}

TEST_CASE_FIXTURE(ServiceOver<HeldTable>,
                  "with by-slot, commands on other slots run side by side, and their replies keep the order") {
  service.exec_by_slot = true;
  CHECK(wire.ask("GET a\nGET b\nPING").empty());
  table.answer(1, "2");
  CHECK(wire.receive().empty());
  table.answer(0, "1");
  CHECK(wire.receive() == "$1\r\n1\r\n$1\r\n2\r\n+PONG\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<HeldTable>, "a command waits for earlier commands on its slot") {
  wire.ask("SET {a}1 x\nGET {a}2\nDEL b c");
  CHECK(table.gets.empty());
  table.writes.at(0).handler({}, {});
  wire.run();
  CHECK(table.transactions.empty());
  table.answer(0, "1");
  wire.run();
  CHECK(table.transactions.size() == 1);
}

TEST_CASE_FIXTURE(ServiceOver<HeldTable>, "each key of a command counts as a request under way") {
  wire.ask(repeated("PING\n", 100) + "MGET" + repeated(" a", limits.max_in_flight) + "\nGET b");
  CHECK(table.transactions.size() == 1);
  CHECK(table.gets.empty());
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "replies that are never read are not made") {
  const std::string value(100'000, 'x');
  table.put("a", value);
  limits.max_batch_bytes = 1000;
  wire.send(repeated("GET a\n", 100));
  CHECK(wire.session().wants_input());  // the client may send all before it reads
  wire.send(repeated("GET a\n", 100));
  CHECK_FALSE(wire.session().wants_input());
  CHECK(wire.session().output().size() < limits.max_output_bytes + value.size());
  CHECK(wire.receive().size() == 200 * (value.size() + 11));
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "the long reply to an MGET by slot is made while the client reads") {
  service.exec_by_slot = true;
  const std::string value(100'000, 'x');
  table.put("a", value);
  limits.max_expected_bytes = 200'000;
  wire.send("MGET" + repeated(" a b", 100) + "\nPING\n");
  CHECK(wire.session().output().size() < 1'000'000);
  SUBCASE("to its end") {
    CHECK((wire.receive() == "*200\r\n" + repeated("$100000\r\n" + value + "\r\n$-1\r\n", 100) + "+PONG\r\n"));
  }
  SUBCASE("or until a failure ends the connection") {
    table.fail_next(dht::Errc::not_applied);
    CHECK(wire.receive().size() < 1'000'000);
    CHECK(wire.session().end() == SessionEnd::close);
  }
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a node that is not ready names the cause in its refusals") {
  admin.node_status.ready = false;
  admin.node_status.symptoms = {{dht::Symptom::Kind::excluded, admin.id()}};
  for (const char* command : {"GET a", "SET a 1", "INCR a", "MGET a b", "EXISTS a b", "WATCH a"}) {
    CAPTURE(command);
    table.fail_next(dht::Errc::not_applied);
    CHECK(wire.ask(command).starts_with(
        "-TRYAGAIN the command was not carried out: this node is not ready. this excluded: its disk is slow."));
  }
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "the first word of an error says whether the command may be repeated") {
  for (const char* command : {"SET a 1", "INCR a", "EXPIRE a 1"}) {
    table.fail_next(dht::Errc::not_applied);
    CHECK(wire.ask(command).starts_with("-TRYAGAIN "));
    table.fail_next(dht::Errc::out_of_memory);
    CHECK(wire.ask(command).starts_with("-OOM "));
    table.apply_and_fail_next(dht::Errc::outcome_unknown);
    CHECK(wire.ask(command).starts_with("-OUTCOMEUNKNOWN "));
  }
  CHECK(table.get("a")->value == "2");
  CHECK(wire.session().end() == SessionEnd::none);
}

}  // namespace
}  // namespace dhtd::testing
