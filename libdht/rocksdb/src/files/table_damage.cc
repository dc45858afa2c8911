#include "files/table_damage.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/integer_text.h"
#include "base/read_file.h"
#include "files/file_handle.h"

namespace dht::rocks {
namespace {

std::string damage_path(const std::string& directory) { return directory + "/damaged"; }
std::string recount_path(const std::string& directory) { return directory + "/recount"; }

bool write_durably(const std::string& directory, const std::string& path, std::string_view bytes) {
  const FileHandle file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
  if (!file || ::write(file.number(), bytes.data(), bytes.size()) != std::ssize(bytes)) return false;
  const FileHandle parent(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return parent && ::fsync(file.number()) == 0 && ::fsync(parent.number()) == 0;
}

void erase_each(std::string& text, std::string_view part) {
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at))
    text.erase(at, part.size());
}

/// The number of the first table file that `text` names, or zero. A status of RocksDB has the file only in its text.
std::uint64_t table_number_in(std::string_view text) noexcept {
  const std::size_t end = text.find(".sst");
  if (end == std::string_view::npos) return 0;
  text = text.substr(0, end);
  return base::parse_decimal<std::uint64_t>(text.substr(text.find_last_not_of("0123456789") + 1)).value_or(0);
}

/// Puts the file's name first, and shortens the wordings that it knows.
std::string describe_damage(std::string cause, std::uint64_t file_number) {
  erase_each(cause, "Corruption: ");
  // RocksDB blames the MANIFEST for each table file that a start cannot open.
  cause = cause.substr(0, cause.find(" The file ")).substr(0, cause.find(" in file MANIFEST"));
  const std::string name = file_number == 0 ? "a table file" : fmt::format("{:06}.sst", file_number);
  const std::size_t offset = cause.rfind(" offset ");
  if (cause.contains("block checksum mismatch") && offset != std::string::npos)
    cause = "block checksum mismatch at" + cause.substr(offset, cause.find(" size", offset) - offset);
  erase_each(cause, name + ": ");
  return name + ": " + cause;
}

}  // namespace

std::string printable_clause(std::string text) {
  constexpr std::size_t kLongest = 240;
  text = text.substr(0, text.find('\n')).substr(0, kLongest);
  std::erase_if(text, [](char letter) { return letter < ' ' || letter > '~'; });
  text.erase(text.find_last_not_of(". ") + 1);
  return text.empty() ? "a table file cannot be read" : text;
}

TableDamage::TableDamage(std::string directory) : directory_(std::move(directory)) {
  if (::access(damage_path(directory_).c_str(), F_OK) != 0) return;
  text_ = printable_clause(base::read_file(damage_path(directory_)));
  saved_ = text_;
  file_number_ = table_number_in(text_);
  is_found_ = true;
}

void TableDamage::note(std::string cause) {
  erase_each(cause, directory_ + "/");
  const std::uint64_t number = table_number_in(cause);
  {
    const std::lock_guard lock(text_mutex_);
    if (file_number_ != 0 || (is_found_ && number == 0)) return;
    text_ = printable_clause(describe_damage(std::move(cause), number));
    file_number_ = number;
    is_found_ = true;
  }
  save();
}

std::string TableDamage::text() const {
  const std::lock_guard lock(text_mutex_);
  return text_;
}

void TableDamage::save() {
  const std::lock_guard lock(saving_mutex_);
  if (is_found_ && !has_saved_recount_) has_saved_recount_ = write_durably(directory_, recount_path(directory_), "");
  const std::string found = text();
  // A full disk leaves an empty file, which still says that there is damage.
  if (found != saved_ && write_durably(directory_, damage_path(directory_), found + '\n')) saved_ = found;
}

bool TableDamage::needs_recount() const { return !is_found_ && ::access(recount_path(directory_).c_str(), F_OK) == 0; }

void TableDamage::note_recounted() {
  const std::lock_guard lock(saving_mutex_);
  if (!is_found_) ::unlink(recount_path(directory_).c_str());
}

}  // namespace dht::rocks
