#include "speech.h"

#include <array>
#include <charconv>
#include <cstdio>
#include <stdexcept>

namespace mixed_load {
namespace {

[[noreturn]] void refused(std::string_view answer) {
  throw std::runtime_error("a request was refused: " + std::string(answer.substr(0, 500)));
}

std::size_t number_after(std::string_view text, std::string_view name) {
  const std::size_t at = text.find(name);
  if (at == std::string_view::npos) throw std::runtime_error("an answer has no " + std::string(name));
  std::size_t number = 0;
  std::from_chars(text.data() + at + name.size(), text.data() + text.size(), number);
  return number;
}

}  // namespace

std::string key_name(std::uint64_t number) {
  std::array<char, 32> name{};
  const int size = std::snprintf(name.data(), name.size(), "key:%012llu", static_cast<unsigned long long>(number));
  return {name.data(), static_cast<std::size_t>(size)};
}

std::string request_bytes(Kind kind, std::uint64_t key) {
  const std::string head = " /db/" + key_name(key) + " HTTP/1.1\r\nHost: localhost\r\n";
  if (kind != Kind::put) return (kind == Kind::get ? "GET" : "DELETE") + head + "\r\n";
  return "PUT" + head + "Content-Length: " + std::to_string(kValueBytes) + "\r\n\r\n" + std::string(kValueBytes, 'v');
}

bool is_whole(std::string_view bytes) {
  constexpr std::string_view kBlank = "\r\n\r\n";
  const std::size_t end = bytes.find(kBlank);
  if (end == std::string_view::npos) return false;
  if (!bytes.starts_with("HTTP/1.1 2")) refused(bytes);
  return bytes.size() >= end + kBlank.size() + number_after(bytes.substr(0, end), "Content-Length: ");
}

}  // namespace mixed_load
