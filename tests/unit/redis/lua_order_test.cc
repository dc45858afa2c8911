// Scripts in a pipeline: they keep their order with all commands, except for calls of the same script in other slots.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

#include "support/lua_service.h"
#include "support/redis_wire.h"
#include "support/stepped_table.h"

namespace dhtd::testing::lua_order {
namespace {

struct ScriptPipeline : ServiceOver<SteppedTable> {
  ScriptPipeline() { set_members(admin, {.count = 1}); }

  static std::string script_on(std::string_view key) {
    return resp_command({"EVAL", "return redis.call('incr', KEYS[1])", "1", key});
  }
  std::string in_flight() {
    wire.run();
    scheduler.run_for(std::chrono::milliseconds(1));
    wire.run();
    return table.in_flight();
  }

  dht::testing::ManualScheduler scheduler;
  NoMembers members;
  LuaService lua{service, scheduler, members};
};

TEST_CASE_FIXTURE(ScriptPipeline, "scripts wait for an earlier write, and a later write waits for all of them") {
  wire.send("SET data 1\n" + script_on("a") + script_on("b") + "DEL lock\n");
  CHECK(in_flight() == "data");
  table.finish();
  CHECK(in_flight() == "a | b");
  while (in_flight().find("lock") == std::string::npos)
    table.finish();
  CHECK(in_flight() == "lock");
  CHECK(wire.receive() == "+OK\r\n:1\r\n:1\r\n");
  table.finish();
  CHECK(wire.receive() == ":0\r\n");
}

TEST_CASE_FIXTURE(ScriptPipeline, "a script waits for another script in any slot") {
  wire.send(script_on("data") + resp_command({"EVAL", "return redis.call('del', KEYS[1])", "1", "lock"}));
  CHECK(in_flight() == "data");
  while (in_flight() == "data")
    table.finish();
  CHECK(in_flight() == "lock");
  CHECK(wire.receive() == ":1\r\n");
}

TEST_CASE_FIXTURE(ScriptPipeline, "a read waits for an earlier script, and a script for an earlier read") {
  wire.send(script_on("a") + "GET x\n" + script_on("b"));
  CHECK(in_flight() == "a");
  while (in_flight() == "a")
    table.finish();
  CHECK(in_flight() == "x");
  table.finish();
  CHECK(in_flight() == "b");
}

}  // namespace
}  // namespace dhtd::testing::lua_order
