// SharedString: a std::string_view that owns a copy of its bytes, for the members of options that programs keep. It
// takes a literal, a std::string or a view. Its copies share the bytes.
//
//   const dht::ListOptions options{.prefix = std::format("user:{}:", id)};
//
// Thread rule: a plain value. Its copies may be used on different threads.
#pragma once

#include <concepts>
#include <format>
#include <string_view>

#include <dht/detail/shared_buffer.h>

namespace dht {

class SharedString : public std::string_view {
 public:
  constexpr SharedString() noexcept = default;
  template <typename Text>
  requires std::convertible_to<const Text&, std::string_view> SharedString(const Text& text)
      : std::string_view(text), buffer_(detail::SharedBuffer::copy_and_repoint({this})) {}

  /// This would exchange the views without their bytes. Use std::swap.
  void swap(std::string_view&) = delete;

 private:
  detail::SharedBuffer buffer_;
};

}  // namespace dht

/// Otherwise C++23 would format the text as a range of characters.
template <>
struct std::formatter<dht::SharedString> : std::formatter<std::string_view> {};
