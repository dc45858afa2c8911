#include "log_watch.h"

#include <string>

#include <fmt/format.h>

#include "trace.h"

namespace dht::testing::simulation {

void LogWatch::watch(const NewProcess& process) {
  process.options.log = [this, place = process.node, trace = Trace(trace_, process.scheduler.timeline())](
                            LogLevel, std::string_view line) {
    trace.line("log of node{}: {}", place, line);
    judge(line);
  };
}

void LogWatch::judge(std::string_view line) {
  const auto has = [line](std::string_view words) { return line.find(words) != std::string_view::npos; };
  if (has("it sent a malformed") || has("dropped a malformed") || has("but it has no copy"))
    findings_.add("sound messages", std::string(line));
  if (!expects_damage_ && has("the scrub has found")) findings_.add("equal copies", std::string(line));
  // The words of `describe` for Symptom::Kind::stalled_copies.
  if (!expects_faults_ && has("no copy has advanced"))
    findings_.add({Ending::stall, "no false alarm", fmt::format("without a fault a node logs \"{}\"", line), {}});
}

}  // namespace dht::testing::simulation
