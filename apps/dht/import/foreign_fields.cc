#include "import/foreign_fields.h"

#include <algorithm>
#include <initializer_list>

#include "output.h"

namespace dht_tool {
namespace {

constexpr std::size_t kLongestWord = 100;

/// Keeps only letters and digits, so that expire_at, expireAt and "Expire at" are one word.
std::string as_word(std::string_view text) {
  std::string word = plain_name(text.substr(0, kLongestWord));
  std::erase_if(word, [](char c) { return (c < 'a' || c > 'z') && (c < '0' || c > '9'); });
  return word;
}

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) noexcept {
  return std::ranges::contains(words, word);
}

/// Other files than dumps use these words, too, as in {"type":"hash"} for a password.
bool is_everyday_type(std::string_view word) noexcept { return is_one_of(word, {"hash", "list", "set", "stream"}); }

/// False for the ways to say "never": 0, -1, a word, and the zero time of Go.
bool is_time(std::string_view text) {
  const std::string plain = plain_name(text.substr(0, kLongestWord));
  return plain.find_first_of("123456789") != std::string::npos && !plain.starts_with('-') &&
         !plain.starts_with("0001-01-01");
}

/// True for 3, db3, and a spreadsheet's 3.0, but not for 0 or a name.
bool is_other_database(std::string_view text) {
  std::string number = plain_name(text.substr(0, kLongestWord));
  if (number.starts_with("db")) number.erase(0, 2);
  return number.find_first_not_of("0123456789.,e+") == std::string::npos &&
         number.find_first_of("123456789") < number.find('e');
}

}  // namespace

bool is_redis_type(std::string_view type) {
  const std::string word = as_word(type);
  return is_everyday_type(word) || is_one_of(word, {"string", "zset", "sortedset", "rejsonrl", "tsdbtype"});
}

bool is_expiry_field(std::string_view name) {
  const std::string word = as_word(name);
  const auto begins_with = [&word](std::string_view part) { return word.starts_with(part); };
  return word == "exp" || word.ends_with("ttl") ||
         std::ranges::any_of(std::initializer_list<std::string_view>{"ttl", "pttl", "expir", "pexpir", "timetolive"},
                             begins_with);
}

void ForeignFields::add(std::string_view name, std::string_view text) {
  const std::string word = as_word(name);
  if (is_one_of(word, {"type", "keytype", "datatype", "redistype"})) {
    if (is_redis_type(text) && as_word(text) != "string") type_ = text.substr(0, kLongestWord);
  } else if (is_one_of(word, {"db", "database", "dbindex"})) {
    has_field_of_dump_ = true;
    if (is_other_database(text)) database_ = plain_name(text.substr(0, kLongestWord));
  } else if (is_expiry_field(word)) {
    has_field_of_dump_ = true;
    if (is_time(text)) expiry_field_ = name.substr(0, kLongestWord);
  } else if ((is_one_of(word, {"base64", "isbase64"}) && is_one_of(as_word(text), {"true", "1"})) ||
             (is_one_of(word, {"encoding", "valueencoding"}) && is_one_of(as_word(text), {"base64", "hex"}))) {
    encoding_field_ = name.substr(0, kLongestWord);
  }
}

void ForeignFields::check(const JsonLine& entry, bool is_decoded, std::uint64_t line, const EntrySink& sink) const {
  if (!type_.empty()) {
    const bool is_scalar = entry.value && !entry.value->starts_with('[') && !entry.value->starts_with('{');
    if (!is_scalar || has_field_of_dump_ || !is_everyday_type(as_word(type_))) {
      refuse_file(
          "line {} has the type '{}', but would be stored as a string. {}. If strings are what you want, remove the "
          "type from the file",
          line, printable(type_), kRedisDumpCure);
    }
    if (!sink.is_format_chosen()) {
      refuse_file(
          "line {} has the type '{}', which may be that of a Redis key. To store the values as strings, add --format "
          "entries. Is it a dump of Redis? {}",
          line, printable(type_), kRedisDumpCure);
    }
  }
  if (!database_.empty()) {
    refuse_file(
        "line {} is of the database {}, but would be stored in database 0. {}. If database 0 is what you want, remove "
        "the database from the file",
        line, database_, kRedisDumpCure);
  }
  if (!expiry_field_.empty() && !entry.ttl_s) {
    refuse_file(
        "line {0} has an expiry in '{1}', but would never expire. Write the seconds that are left as 'ttl', or remove "
        "'{1}' to keep the entry for ever. Is it a dump of Redis? {2}",
        line, printable(expiry_field_), kRedisDumpCure);
  }
  if (!encoding_field_.empty() && !is_decoded) {
    refuse_file(
        "line {0} has an encoded value, as '{1}' says, and it would not be decoded. Decode it and remove '{1}'. For "
        "base64 in JSON, it is enough to rename 'value' to 'value64'",
        line, printable(encoding_field_));
  }
}

}  // namespace dht_tool
