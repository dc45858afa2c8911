// UiFile: one file of libdht/server/src/ui. The build compiles these files into the program, with ui/embed.py.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <span>
#include <string_view>

namespace dhtd {

struct UiFile {
  std::string_view name;
  std::string_view media_type;
  std::string_view content;  ///< UTF-8
};

std::span<const UiFile> ui_files() noexcept;

}  // namespace dhtd
