// Fuzzes the HTTP path: parser, session, router and handlers, over a table in memory. The first byte of the input says
// how the rest is split into reads. The code must not crash, and the answers must not depend on that split.
// A first byte from 192 on selects a server with tokens instead: see ForeignEntry.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include <dht/testing/fake_table.h>

#include "foreign_entry.h"
#include "routes/http_router.h"
#include "support/server_double.h"

namespace {

using dhtd::testing::ServerDouble;

dhtd::http::Limits small_limits() {
  dhtd::http::Limits limits;  // small, so that the fuzzer reaches them
  limits.max_key_bytes = 32;
  limits.max_value_bytes = 64;
  limits.max_command_bytes = 48;
  limits.max_batch_bytes = 512;
  limits.max_header_bytes = 256;
  limits.max_header_fields = 8;
  limits.max_in_flight = 4;
  limits.max_output_bytes = 1024;
  return limits;
}

/// Returns everything that the client would receive. Joins and leaves are answered at the end.
std::string serve(std::string_view input, std::size_t read_size) {
  ServerDouble server(small_limits());
  for (const char* key : {"one", "two%", "three\r\n"})
    server.table.put(key, "1");
  std::string answers;
  while (!input.empty()) {
    const std::string read(input.substr(0, read_size));  // a copy: so a view kept too long is found
    input.remove_prefix(read.size());
    server.wire.send(read);
    answers += server.wire.receive();
  }
  server.wire.end_of_input();
  for (std::size_t i = 0; i < server.admin.join_handlers.size(); ++i) {
    server.admin.join_handlers[i]({dht::Errc::unreachable, "nobody"});
    answers += server.wire.receive();
  }
  for (std::size_t i = 0; i < server.admin.leave_handlers.size(); ++i) {
    server.admin.leave_handlers[i]({});
    answers += server.wire.receive();
  }
  return answers;
}

/// Returns the part of the answers that must not depend on the split. Interim answers are removed, since there is none
/// if the body has already arrived. The error that ends a connection is replaced by a fixed text: if a request has
/// several faults, the split decides which of them is found first.
std::string essence(std::string answers) {
  constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
  for (auto at = answers.find(kContinue); at != std::string::npos; at = answers.find(kContinue)) {
    answers.erase(at, kContinue.size());
  }
  const auto close = answers.rfind("\r\nConnection: close\r\n");  // the body may name HTTP/1.1, too
  if (close == std::string::npos) return answers;
  const auto last = answers.rfind("HTTP/1.1 ", close);
  const bool is_error = answers.compare(last + 9, 1, "4") == 0 || answers.compare(last + 9, 1, "5") == 0;
  if (is_error) answers.replace(last, std::string::npos, "an error and the end");
  return answers;
}

/// Replaces some bytes from 128 on by pieces of requests, so that the fuzzer need not find them.
std::string with_phrases(std::string_view input) {
  constexpr std::string_view kPhrases[] = {"GET /kv/",
                                           "PUT /kv/",
                                           "POST /db/",
                                           "DELETE /kv/",
                                           "GET /kv?prefix=",
                                           "POST /batch",
                                           "?atomic",
                                           "?add=1",
                                           "&ttl=1",
                                           "GET /dht/",
                                           " HTTP/1.1\r\nHost: a\r\n",
                                           "\r\n",
                                           "Authorization: Bearer shop\r\n",
                                           "Authorization: Basic cmVhZDpyZWFk\r\n",
                                           "Content-Length: ",
                                           "If-Match: ",
                                           "Transfer-Encoding: chunked\r\n\r\n",
                                           "1;a=\"b\"\r\nv\r\n",
                                           "0\r\n\r\n",
                                           "Content-Length: 34\r\n\r\n{\"op\":\"put\",\"value\":\"v\",\"key\":\"",
                                           "\"}"};
  std::string text;
  for (const char& c : input) {
    const std::size_t index = static_cast<unsigned char>(c) - std::size_t{128};
    text += index < std::size(kPhrases) ? kPhrases[index] : std::string_view(&c, 1);
  }
  return text;
}

void serve_with_tokens(std::string_view input, std::size_t read_size) {
  ServerDouble server(small_limits(), dhtd::testing::kWithTokens);
  const dhtd::testing::ForeignEntry foreign(server.table, server.shared);
  for (std::size_t at = 0; at < input.size(); at += read_size)
    server.exchange(input.substr(at, read_size));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const std::string input = with_phrases({reinterpret_cast<const char*>(data) + 1, size - 1});
  if (data[0] >= 192) {
    serve_with_tokens(input, 1 + data[0] % 64u * 4);
    return 0;
  }
  const auto split = essence(serve(input, 1 + data[0] % 64u));
  const auto whole = essence(serve(input, input.size()));
  if (split != whole) std::abort();
  return 0;
}
