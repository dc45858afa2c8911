#include "routes/entries/batch_line.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <dht/export_format.h>

#include "base/integer_text.h"
#include "model/tree/paging.h"
#include "routes/entries/batch_collections.h"
#include "routes/seconds.h"

namespace dhtd {
namespace {

using LineAction = dht::TransactionStep::Action;

/// The fields of a line, as bits of a set.
enum LineField : unsigned {
  kOp = 1,
  kKey = 2,
  kValue = 4,
  kTtl = 8,
  kKeepTtl = 16,
  kAdd = 32,
  kIfVersion = 64,
  kIfAbsent = 128,
  kMin = 256,
  kMax = 512,
  kFirstSlice = 1024,
  kLastSlice = 2048,
  kScanCursor = 4096,
};

struct LineFieldForm {
  std::string_view name;
  LineField field;
  bool is_base64;
  std::string_view form;  ///< what the field's value must be, for messages
};
constexpr LineFieldForm kLineFields[] = {
    {"op", kOp, false, "get, put, delete or add"},
    {"key", kKey, false, "a string"},
    {"value", kValue, false, "a string"},
    {"ttl", kTtl, false, "a number of seconds above 0, and at most 100 years"},
    {"add", kAdd, false, "an integer of 64 bits"},
    {"min", kMin, false, "an integer of 64 bits"},
    {"max", kMax, false, "an integer of 64 bits"},
    {"if_version", kIfVersion, false,
     R"(a string of only digits, as in "if_version":"123". Remove the quotes of an ETag)"},
    {"if_absent", kIfAbsent, false, "true or false"},
    {"keep_ttl", kKeepTtl, false, "true or false"},
    {"first", kFirstSlice, false, "true or false"},
    {"last", kLastSlice, false, "true or false"},
    {"cursor", kScanCursor, false, "the number 'next' of a scan"},
    {"key64", kKey, true, "a string in base64"},
    {"value64", kValue, true, "a string in base64"},
};

struct LineActionForm {
  std::string_view name;
  LineAction action;
  unsigned needed;
  unsigned allowed;
  CollectionOp collection_op = CollectionOp::none;
};
constexpr LineActionForm kLineActions[] = {
    {"get", LineAction::read, kKey, 0},
    {"put", LineAction::put, kKey | kValue, kTtl | kKeepTtl | kIfVersion | kIfAbsent},
    {"delete", LineAction::erase, kKey, kIfVersion},
    {"add", LineAction::add, kKey | kAdd, kMin | kMax | kTtl | kIfVersion | kIfAbsent},
    {"load", LineAction::put, kKey | kValue, kTtl | kIfVersion | kIfAbsent, CollectionOp::load},
    {"slice", LineAction::edit, kKey | kValue, kFirstSlice | kLastSlice | kTtl | kIfVersion | kIfAbsent,
     CollectionOp::slice},
    {"describe", LineAction::read, kKey, 0, CollectionOp::describe},
    {"scan", LineAction::read, kKey, kScanCursor, CollectionOp::scan},
};

std::string_view name_of(unsigned field) noexcept {
  return std::ranges::find(kLineFields, field, &LineFieldForm::field)->name;
}

/// Takes the parts of a line from the JSON parser, which stops when a method returns false.
class LineReader {
 public:
  using Json = nlohmann::json;

  explicit LineReader(BatchLine& line) noexcept : line_(line) {}

  bool start_object(std::size_t) { return form_ == nullptr || fail_value(); }
  bool key(std::string& name) {
    form_ = std::ranges::find(kLineFields, name, &LineFieldForm::name);
    if (form_ == std::end(kLineFields)) return fail(fmt::format("'{}' is no field of a batch.", name.substr(0, 40)));
    if ((present_ & form_->field) != 0) return fail(fmt::format("'{}' appears twice.", name_of(form_->field)));
    present_ |= form_->field;
    return true;
  }
  bool end_object() {
    is_complete_ = true;
    return true;
  }
  /// Null means that the field is absent: some programs write it so.
  bool null() {
    if (form_ == nullptr) return fail_value();
    present_ &= ~form_->field;
    return true;
  }
  bool string(std::string& text) { return take(text) || fail_value(); }
  bool boolean(bool is_set) {
    if (form_ == nullptr || (form_->field & (kKeepTtl | kIfAbsent | kFirstSlice | kLastSlice)) == 0)
      return fail_value();
    if (!is_set) present_ &= ~form_->field;
    return true;
  }
  bool number_float(double number, const std::string&) {
    if (form_ == nullptr || form_->field != kTtl) return fail_value();
    const auto time = to_milliseconds(number, dht::Ttl::kLongest);
    if (!time) return fail_value();
    line_.ttl = *time;
    return true;
  }
  bool number_integer(std::int64_t number) {
    if (form_ == nullptr || (form_->field & (kAdd | kMin | kMax | kScanCursor)) == 0)
      return number_float(static_cast<double>(number), {});
    if (form_->field == kScanCursor && !std::in_range<std::uint32_t>(number)) return fail_value();
    if (form_->field == kAdd || form_->field == kScanCursor) line_.amount = number;
    if (form_->field == kMin) line_.bounds.min = number;
    if (form_->field == kMax) line_.bounds.max = number;
    return true;
  }
  bool number_unsigned(std::uint64_t number) {
    if (number > static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max())) return fail_value();
    return number_integer(static_cast<std::int64_t>(number));
  }
  bool binary(Json::binary_t&) { return fail_value(); }  // only other formats than JSON have it
  bool start_array(std::size_t) { return fail_value(); }
  bool end_array() { return true; }
  bool parse_error(std::size_t position, const std::string&, const Json::exception&) {
    if (!is_complete_) return fail(fmt::format("it is not JSON: see byte {}.", position));
    return fail(
        "more follows after the object. Each object needs a line of its own. (curl -d @FILE removes line ends; "
        "--data-binary @FILE keeps them.)");
  }

  /// Checks the line as a whole. Returns what is wrong.
  std::string finish() {
    if (!error_.empty()) return error_;
    if ((present_ & kOp) == 0) return "'op' is missing.";
    const LineActionForm& action = *action_;
    if (const unsigned missing = action.needed & ~present_) {
      return fmt::format("'{}' is missing.", name_of(missing & ~(missing - 1)));
    }
    if (const unsigned others = present_ & ~(kOp | action.needed | action.allowed)) {
      return fmt::format("'{}' has no meaning for the op '{}'.", name_of(others & ~(others - 1)), action.name);
    }
    if ((present_ & kTtl) != 0 && (present_ & kKeepTtl) != 0) return "'ttl' and 'keep_ttl' exclude each other.";
    if ((present_ & kIfVersion) != 0 && (present_ & kIfAbsent) != 0) {
      return "'if_version' and 'if_absent' exclude each other.";
    }
    if (line_.bounds.min > line_.bounds.max) return "'min' is above 'max'.";
    line_.is_first = (present_ & kFirstSlice) != 0;
    line_.is_last = (present_ & kLastSlice) != 0;
    if (line_.collection_op == CollectionOp::slice && !line_.is_first && (present_ & (kIfVersion | kTtl)) != kIfVersion)
      return "a slice without 'first' needs 'if_version', and has no 'ttl'.";
    if ((present_ & kKeepTtl) != 0) line_.ttl = dht::Ttl::keep();
    if ((present_ & kIfAbsent) != 0) line_.condition = dht::Precondition::absent();
    return {};
  }

 private:
  bool fail(std::string sentence) {
    error_ = std::move(sentence);
    return false;
  }
  bool fail_value() {
    if (form_ == nullptr) return fail("it is not a JSON object.");
    return fail(fmt::format("'{}' must be {}.", form_->name, form_->form));
  }

  /// Takes a string. Returns false if the present field cannot have it.
  bool take(std::string& text) {
    if (form_ == nullptr) return false;
    if (form_->field == kOp) {
      const auto* const found = std::ranges::find(kLineActions, text, &LineActionForm::name);
      if (found == std::end(kLineActions)) return false;
      action_ = found;
      line_.action = found->action;
      line_.collection_op = found->collection_op;
      return true;
    }
    if (form_->field == kIfVersion) return take_version(text);
    if (form_->field != kKey && form_->field != kValue) return false;
    std::string& target = form_->field == kValue ? line_.value : line_.key;
    if (!form_->is_base64) {
      target.assign(text);
      return true;
    }
    auto bytes = dht::decode_base64(text);
    if (bytes) target = *std::move(bytes);
    return bytes.has_value();
  }
  bool take_version(std::string_view digits) {
    const auto version = dht::base::parse_decimal<dht::Version>(digits);
    if (version) line_.condition = dht::Precondition::matches(*version);
    return version.has_value();
  }

  BatchLine& line_;
  const LineFieldForm* form_ = nullptr;  ///< the field whose value comes next; null before the first field
  const LineActionForm* action_ = nullptr;
  unsigned present_ = 0;
  bool is_complete_ = false;
  std::string error_;
};

/// The op is not parsed yet, so a line with a larger collection must name it first.
std::size_t most_value_bytes(std::string_view json, const http::Limits& limits) noexcept {
  const std::string_view begin = json.substr(0, 24);
  if (!begin.contains(R"("load")") && !begin.contains(R"("slice")")) return limits.max_value_bytes;
  // A slice ends with an element of any size.
  return dht::base::most_loaded_bytes(limits.max_value_bytes) + 2 * dht::base::kLongestNameBytes;
}

/// A byte takes up to six characters if it is escaped, and four thirds of a character in base64.
bool is_too_long(std::string_view json, const http::Limits& limits) noexcept {
  constexpr std::size_t kOtherFieldsBytes = 4096;
  if (json.size() <= limits.max_value_bytes) return false;
  const std::size_t most_bytes = limits.max_key_bytes + most_value_bytes(json, limits) + kOtherFieldsBytes;
  return json.size() > 6 * most_bytes ||
         json.size() > most_bytes / 3 * 4 + 5 * static_cast<std::size_t>(std::ranges::count(json, '\\'));
}

http::HttpFailure over_limit(std::string_view what, std::size_t limit_bytes) {
  return {413, "too_large",
          fmt::format("the {0} is over the limit of {1} bytes (option --max-{0}-bytes).", what, limit_bytes)};
}

}  // namespace

dht::TransactionStep BatchLine::step() const {
  if (bounds != dht::Bounds()) {
    dht::TransactionStep bounded = dht::TransactionStep::add(key, amount, bounds, ttl);
    bounded.condition = condition;
    return bounded;
  }
  const bool returns_value = action == LineAction::read || action == LineAction::add;
  return {
      .action = action,
      .key = key,
      .value = value,
      .amount = amount,
      .condition = condition,
      .ttl = ttl,
      .returns = returns_value ? dht::TransactionStep::Returns::value_after : dht::TransactionStep::Returns::nothing};
}

void skip_blank_lines(std::string_view& batch) noexcept {
  batch.remove_prefix(std::min(batch.find_first_not_of(" \t\r\n"), batch.size()));
}

std::string_view take_line(std::string_view& batch) noexcept {
  const std::size_t end = std::min(batch.find('\n'), batch.size());
  std::string_view line = batch.substr(0, end);
  batch.remove_prefix(std::min(end + 1, batch.size()));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::optional<http::HttpFailure> parse_batch_line(std::string_view json, const http::Limits& limits, BatchLine& line) {
  if (is_too_long(json, limits)) {
    return http::HttpFailure{413, "too_large",
                             fmt::format("it has {} bytes, but a value has at most {} bytes (option "
                                         "--max-value-bytes). Each object needs a line of its own.",
                                         json.size(), limits.max_value_bytes)};
  }
  line.key.clear();
  line.value.clear();
  line.amount = 0;
  line.bounds = {};
  line.condition = {};
  line.ttl = {};
  LineReader reader(line);
  nlohmann::json::sax_parse(json.begin(), json.end(), &reader);
  if (std::string error = reader.finish(); !error.empty())
    return http::HttpFailure{400, "bad_request", std::move(error)};
  if (line.key.size() > limits.max_key_bytes) return over_limit("key", limits.max_key_bytes);
  if (line.collection_op == CollectionOp::load || line.collection_op == CollectionOp::slice)
    return check_elements(line, limits.max_value_bytes);
  if (line.value.size() > limits.max_value_bytes) return over_limit("value", limits.max_value_bytes);
  return std::nullopt;
}

}  // namespace dhtd
