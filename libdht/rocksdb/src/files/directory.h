// prepare_directory: checks that a directory belongs to this storage, or prepares an empty directory for it.
//
// Thread rule: one thread at a time. Another process may call this for the same directory at the same time.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace dht::rocks {

enum class DirectoryState : unsigned char {
  founded,  ///< the directory belongs to this storage and has no database yet
  used,     ///< the directory has a database of this storage
};

/// Accepts a directory of this storage, and prepares an empty or missing directory. Throws OpenError for any other
/// directory, and does not change it.
DirectoryState prepare_directory(const std::string& directory);

/// The files that belong to one database. That excludes the format, the reserve, and files of other programs.
std::vector<std::filesystem::path> data_files_in(const std::string& directory, std::error_code& error);

/// Gives a prepared directory at least this format. Throws OpenError.
void raise_format_of(const std::string& directory, std::uint32_t format);

/// For files of one line, which damage may have made huge.
inline constexpr std::size_t kLongestLineBytes = 1024;

/// Gives `folder` the file `format`. The directory keeps a sound file, and gets a new one in place of a damaged one.
/// Throws OpenError or std::filesystem::filesystem_error.
void set_format_aside(const std::string& directory, const std::filesystem::path& folder);

/// Writes a small file. After a crash the file has its old or its new content.
std::error_code replace_file(const std::string& directory, std::string_view name, std::string_view content);

/// Makes new files in the directory survive a crash of the machine. Throws OpenError.
void sync_directory(const std::string& directory);

/// A table file of a copy has this name and a number until it is ingested.
inline constexpr std::string_view kStagedFilePrefix = "incoming-";
/// Unlinks the staged files of earlier processes.
void remove_staged_files(const std::string& directory);

}  // namespace dht::rocks
