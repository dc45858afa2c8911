// EntryFormat: the reader of one family of file formats. EntrySink: takes the entries that it finds, and what the user
// must know about the file. Both throw std::invalid_argument with a clause that says what is wrong.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "import/file_reading.h"
#include "import/record_options.h"
#include "import/seen_keys.h"
#include "json_line.h"

namespace dht_tool {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
/// This much text is enough to tell the format of a file that is no JSON, and the titles of a wide table.
inline constexpr std::size_t kBeginningBytes = 64 * 1024;

struct FileReport {
  std::string format{};  ///< such as "CSV"
  std::uint64_t entries = 0;
  bool is_verified = false;            ///< the file is an export with the right checksum
  std::string gap{};                   ///< how the file shows that it lacks entries; empty if it does not
  std::vector<std::string> damaged{};  ///< the collections that lack elements, each with the cause
  bool lacks_versions = false;
  // These five are from the header of an export.
  bool is_salvage = false;
  bool has_all_databases = false;  ///< `prefix` applies to each database
  std::string cluster{};
  std::optional<std::uint64_t> time_ms{};
  std::string prefix{};             ///< of an export, in quotes
  std::set<std::string> notices{};  ///< sentences about what was left out

  bool lacks_databases() const noexcept { return !prefix.empty() && !has_all_databases; }
};

/// A part of a collection in an export.
struct Slice {
  JsonLine entry{};          ///< its value is a flat form with some of the elements
  std::uint64_t number = 0;  ///< from 1 on
  bool is_last = false;
};

class EntrySink {
 public:
  using Handler = std::function<void(JsonLine)>;
  using SliceHandler = std::function<void(Slice)>;

  explicit EntrySink(Handler handler) : handler_(std::move(handler)) {}

  bool wants_entries() const noexcept { return static_cast<bool>(handler_); }
  /// `line` is for messages.
  void add(JsonLine entry, std::uint64_t line);
  void set_slice_handler(SliceHandler handler) { slice_handler_ = std::move(handler); }
  void add_slice(Slice slice) const {
    if (slice_handler_) slice_handler_(std::move(slice));
  }
  /// Tells the user that a field or column of this name is not imported.
  void ignore(std::string_view name);
  /// Tells the user that a hash lacks a field.
  void ignore_null() {
    report.notices.insert("Fields with the value null are not imported, because a hash has only text.");
  }
  /// Call this if the values are decoded already.
  void trust_values() noexcept { are_values_base64_ = false; }
  /// Call this if the user has said how to read the file.
  void choose_format() noexcept { is_format_chosen_ = true; }
  bool is_format_chosen() const noexcept { return is_format_chosen_; }
  void finish() const;

  FileReport report;

 private:
  Handler handler_;
  SliceHandler slice_handler_;
  bool is_format_chosen_ = false;
  bool are_values_base64_ = true;
  bool has_padding_ = false;
  std::size_t value_bytes_ = 0;
  SeenKeys keys_;  ///< of the entries without a version
};

class EntryFormat {
 public:
  virtual ~EntryFormat() = default;
  virtual void feed(std::string_view text) = 0;
  virtual void finish() = 0;
};

// `sink` and `options` must outlive the readers that these functions return.

/// For exports, lines of JSON, arrays, objects, and the output of consul and etcdctl.
std::unique_ptr<EntryFormat> make_json_format(EntrySink& sink, std::string_view beginning, bool needs_checksum,
                                              FileReading reading, const RecordOptions& options);
std::unique_ptr<EntryFormat> make_json_records(EntrySink& sink, const RecordOptions& options);
/// Returns null unless `beginning` has a title row with key and value.
std::unique_ptr<EntryFormat> make_csv_format(EntrySink& sink, std::string_view beginning, FileReading reading);
/// Returns null unless `beginning` has a title row with the key field.
std::unique_ptr<EntryFormat> make_csv_records(EntrySink& sink, std::string_view beginning, FileReading reading,
                                              const RecordOptions& options);
/// Reads records from JSON or CSV. Returns null as `make_csv_records` does.
std::unique_ptr<EntryFormat> make_records(EntrySink& sink, std::string_view beginning, FileReading reading,
                                          const RecordOptions& options);

bool begins_like_json(std::string_view beginning) noexcept;

template <typename... Values>
[[noreturn]] void refuse_file(fmt::format_string<Values...> reason, Values&&... values) {
  throw std::invalid_argument(fmt::format(reason, std::forward<Values>(values)...));
}

/// Returns seconds, or nullopt for -1, which Redis tells for a key that does not expire. `line` is for messages.
std::optional<double> parse_ttl(std::string_view text, std::uint64_t line);

/// For the result of `decode_base64`. Plain words that are valid base64 by chance hardly ever decode to text.
bool is_text(const std::optional<std::string>& bytes);

/// Returns the name of a field or column in lower case, without blanks at its ends.
std::string plain_name(std::string_view name);

}  // namespace dht_tool
