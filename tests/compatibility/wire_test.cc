// This version reads and writes the bytes of a release. DHT_WIRE_FILE names the release's wire.txt. The file begins
// with the release's protocol version. Each further line has the name of a sample, and its bytes in hexadecimal.
#include <cstdlib>
#include <fstream>
#include <string>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "samples.h"

namespace dht::wire {
namespace {

const char* wire_file() {
  const char* const path = std::getenv("DHT_WIRE_FILE");
  REQUIRE_MESSAGE(path != nullptr, "Set DHT_WIRE_FILE to the wire.txt of a release");
  return path;
}

std::string to_hex(std::string_view bytes) {
  std::string hex;
  for (const char byte : bytes)
    hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return hex;
}

std::string from_hex(const std::string& hex) {
  std::string bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2)
    bytes += static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16));
  return bytes;
}

/// True for what only release 0.8.0 writes. This version reads its mode of an automatic join as `check`, and skips the
/// age of a cluster and the field 30 of an answer.
bool is_only_read(std::string_view sample) {
  return sample == "merge.cluster_wins" || sample == "answer.health" || sample == "answer.age" ||
         sample == "answer.stopping";
}

struct RecordedWire {
  std::uint16_t protocol = 0;
  std::map<std::string, std::string> hex_by_name{};
};

RecordedWire read_recorded() {
  RecordedWire recorded;
  std::ifstream file(wire_file());
  std::string name;
  file >> name >> recorded.protocol;
  while (file >> name)
    file >> recorded.hex_by_name[name];
  REQUIRE_FALSE(recorded.hex_by_name.empty());
  return recorded;
}

TEST_CASE("this version speaks the protocol version of the release") {
  const std::uint16_t protocol = read_recorded().protocol;
  const HelloReply reply = answer({.version = protocol, .min_version = protocol}, {});
  CHECK(reply.verdict == HandshakeResult::accepted);
  CHECK(reply.version == protocol);
}

TEST_CASE("this version writes the same bytes as the release, and reads each field") {
  const WireSamples samples = all_samples();
  for (const auto& line : read_recorded().hex_by_name) {
    INFO("sample ", line.first);
    REQUIRE(samples.contains(line.first));
    const WireSample& sample = samples.at(line.first);
    if (!is_only_read(line.first)) CHECK(to_hex(sample.bytes) == line.second);
    if (sample.check_decoding) sample.check_decoding(from_hex(line.second));
  }
}

TEST_CASE("this version reads its own samples, also those that no release has recorded") {
  for (const auto& item : all_samples()) {
    INFO("sample ", item.first);
    if (item.second.check_decoding) item.second.check_decoding(item.second.bytes);
  }
}

// Only record.py runs this case.
TEST_CASE("record" * doctest::skip()) {
  std::ofstream file(wire_file());
  file << "protocol " << kProtocolVersion << '\n';
  for (const auto& [name, sample] : all_samples())
    file << name << ' ' << to_hex(sample.bytes) << '\n';
  CHECK(file.flush().good());
}

}  // namespace
}  // namespace dht::wire
