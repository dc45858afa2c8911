#include "messages.h"

#include <stdexcept>

#include <fmt/format.h>

namespace sim::server {
namespace {

std::optional<std::string> take_until(std::string_view& rest, std::string_view end) {
  const std::size_t size = rest.find(end);
  if (size == std::string_view::npos) return std::nullopt;
  std::string taken(rest.substr(0, size));
  rest.remove_prefix(size + end.size());
  return taken;
}

bool take_block(std::string_view& rest, std::size_t size, std::string_view end, std::string& out) {
  if (rest.size() < size + end.size()) return false;
  if (!rest.substr(size).starts_with(end)) throw std::invalid_argument("a wrong length");
  out += rest.substr(0, size);
  rest.remove_prefix(size + end.size());
  return true;
}

/// Empty if `text` has no `before`.
std::string text_between(std::string_view text, std::string_view before, std::string_view after) {
  return take_until(text, before) ? take_until(text, after).value_or(std::string(text)) : "";
}

bool read_redis(std::string_view& rest, Reply& reply) {
  const std::optional<std::string> line = take_until(rest, "\r\n");
  if (!line) return false;
  const char type = line->at(0);
  const std::string text = line->substr(1);
  if (type == '+' || type == ':' || type == '-') {
    reply.push_back({text, type == '-'});
    return true;
  }
  if (type == '$') {
    reply.emplace_back();
    return text == "-1" || take_block(rest, std::stoul(text), "\r\n", reply.back().text);
  }
  if (type != '*') throw std::invalid_argument("an unknown type");
  if (text == "-1") reply.push_back({kAborted, true});
  if (text == "0") reply.emplace_back();
  for (int left = std::stoi(text); left > 0; --left) {
    if (!read_redis(rest, reply)) return false;
  }
  return true;
}

bool read_body(std::string_view& rest, std::string_view head, std::string& body) {
  if (head.starts_with("HTTP/1.1 204")) return true;
  if (text_between(head, "Transfer-Encoding: ", "\r") != "chunked")
    return take_block(rest, std::stoul(text_between(head, "Content-Length: ", "\r")), "", body);
  while (const std::optional<std::string> line = take_until(rest, "\r\n")) {
    const std::size_t size = std::stoul(*line, nullptr, 16);
    if (!take_block(rest, size, "\r\n", body)) break;
    if (size == 0) return true;
  }
  return false;
}

Item http_item(const std::string& status, const std::string& value) {
  if (status == "404") return {};
  return status.starts_with('2') ? Item{value} : Item{status, true};
}

bool read_http(std::string_view& rest, Reply& reply) {
  const std::optional<std::string> head = take_until(rest, "\r\n\r\n");
  std::string body;
  if (!head || !read_body(rest, *head, body)) return false;
  if (!head->starts_with("HTTP/1.1 ")) throw std::invalid_argument("no status line");
  constexpr std::string_view kBatchLine = R"({"status":)";
  if (!body.starts_with(kBatchLine)) {
    reply.push_back(http_item(text_between(*head, " ", " "), body));
    if (head->contains("DHT-Receipt: ")) reply.push_back({text_between(*head, "DHT-Receipt: ", "\r")});
    return true;
  }
  for (std::string_view lines = body; const auto line = take_until(lines, "\n");)
    reply.push_back(http_item(line->substr(kBatchLine.size(), 3), text_between(*line, R"("value":")", "\"")));
  return true;
}

}  // namespace

std::string redis_command(const Words& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words)
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

std::string http_request(std::string_view method_and_target, std::string_view token, std::string_view body) {
  return fmt::format("{} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {}\r\nContent-Length: {}\r\n\r\n{}",
                     method_and_target, token, body.size(), body);
}

std::optional<Reply> take_reply(Protocol protocol, std::string& input) {
  std::string_view rest = input;
  Reply reply;
  if (!(protocol == Protocol::http ? read_http(rest, reply) : read_redis(rest, reply))) return std::nullopt;
  if (reply.empty()) throw std::invalid_argument("an empty reply");
  input.erase(0, input.size() - rest.size());
  return reply;
}

std::string describe(const Reply& reply) {
  std::string text;
  for (const Item& item : reply)
    text += '[' + item.text.substr(0, item.text.find(':')) + ']';
  return text;
}

}  // namespace sim::server
