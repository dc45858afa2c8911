#include "http/header_cache.h"

#include <bit>
#include <cstring>

#include <llhttp.h>

#include "http/target.h"

namespace dhtd::http {
namespace {

/// The size of a request line after its URL.
constexpr std::size_t kVersionBytes = std::string_view(" HTTP/1.1\r\n").size();
/// The size of the empty line that ends a head.
constexpr std::size_t kLastLineBytes = 2;

using TwoWords [[gnu::vector_size(16)]] = std::uint64_t;

/// Compares at least 16 bytes in constant time, because behind a proxy a block holds the token of another client.
bool is_same_block(const char* first, const char* second, std::size_t size) noexcept {
  const auto difference_at = [first, second](std::size_t offset) {
    TwoWords one;
    TwoWords other;
    std::memcpy(&one, first + offset, sizeof one);
    std::memcpy(&other, second + offset, sizeof other);
    return one ^ other;
  };
  const std::size_t last = size - sizeof(TwoWords);
  TwoWords difference = difference_at(last);
  for (std::size_t offset = 0; offset < last; offset += sizeof(TwoWords))
    difference |= difference_at(offset);
  return (difference[0] | difference[1]) == 0;
}

constexpr llhttp_settings_t kRequestLineSettings = [] {
  llhttp_settings_t settings{};
  settings.on_url = [](llhttp_t* llhttp, const char* at, std::size_t size) {
    *static_cast<std::string_view*>(llhttp->data) = {at, size};
    return 0;
  };
  return settings;
}();

/// Returns the URL, or an empty text if llhttp refuses the line or finds another method.
std::string_view parse_request_line(std::string_view line, std::uint8_t method) noexcept {
  std::string_view url;
  llhttp_t llhttp;
  llhttp_init(&llhttp, HTTP_REQUEST, &kRequestLineSettings);
  llhttp.data = &url;
  const bool is_accepted = llhttp_execute(&llhttp, line.data(), line.size()) == HPE_OK;
  return is_accepted && llhttp.method == method ? url : std::string_view();
}

}  // namespace

void HeaderCache::store(std::string_view bytes, std::string_view url, std::uint8_t method, const Request& request) {
  // An absolute URL has replaced the Host field.
  if (!request.keep_alive || request.method == Method::other || !url.starts_with('/')) return;
  if (request.field(Field::transfer_encoding) || request.field(Field::expect) || request.field(Field::upgrade)) return;
  if (!request.body.empty() && !is_entry_path(url)) return;
  const std::string_view text(url.data() + url.size(), bytes.data() + bytes.size() - request.body.size());
  if (text.size() > limits_.max_cached_header_bytes || text.size() < sizeof(TwoWords) ||
      text[kVersionBytes - 1] != '\n')
    return;
  Block& block = blocks_[request.method == Method::get ? 0 : 1];
  block.bytes.assign(text.begin(), text.end());
  block.body_bytes = request.body.size();
  block.llhttp_method = method;
  block.method = request.method;
  block.http_1_0 = request.http_1_0;
  block.has_length = request.has_length;
  block.present = request.present;
  for (unsigned left = request.present; left != 0; left &= left - 1) {
    const auto index = static_cast<std::size_t>(std::countr_zero(left));
    const std::string_view value = request.fields[index];
    const auto offset =
        value.empty() ? 0 : std::bit_cast<std::uintptr_t>(value.data()) - std::bit_cast<std::uintptr_t>(text.data());
    if (offset >= text.size()) return block.bytes.clear();  // the parser has joined two fields
    block.fields[index] = {static_cast<std::uint16_t>(offset), static_cast<std::uint16_t>(value.size())};
  }
}

std::size_t HeaderCache::match(std::string_view input, Request& request) const noexcept {
  // llhttp would skip a bare CR before the method, which the Parser refuses.
  if (input.empty() || input.front() == '\r') return 0;
  const Block& block = blocks_[input.front() == 'G' ? 0 : 1];
  if (block.bytes.empty()) return 0;
  const std::size_t line_end = input.find('\n');
  if (line_end == std::string_view::npos || line_end < kVersionBytes) return 0;
  const std::size_t url_end = line_end + 1 - kVersionBytes;
  const std::size_t size = url_end + block.bytes.size() + block.body_bytes;
  const char* const text = input.data() + url_end;
  if (size > input.size() || !is_same_block(text, block.bytes.data(), block.bytes.size())) return 0;

  const std::string_view url = parse_request_line({input.data(), line_end + 1}, block.llhttp_method);
  if (!url.starts_with('/') || url.data() + url.size() != text || url.size() > limits_.max_url_bytes()) return 0;
  // The limit of a body depends on the path.
  if (block.body_bytes != 0 && (!is_entry_path(url) || block.body_bytes > limits_.max_value_bytes)) return 0;

  const RequestTarget target = split_origin_form(url);
  request.method = block.method;
  request.http_1_0 = block.http_1_0;
  request.has_length = block.has_length;
  request.keep_alive = true;
  request.is_last = false;
  request.path = target.path;
  request.query = target.query;
  request.body = {text + block.bytes.size(), block.body_bytes};
  request.body_copy = nullptr;
  request.header_lines = {text + kVersionBytes, block.bytes.size() - kVersionBytes - kLastLineBytes};
  request.present = block.present;
  for (unsigned left = block.present; left != 0; left &= left - 1) {
    const auto index = static_cast<std::size_t>(std::countr_zero(left));
    request.fields[index] = {text + block.fields[index].offset, block.fields[index].size};
  }
  return size;
}

}  // namespace dhtd::http
