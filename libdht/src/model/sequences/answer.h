// The answer of an edit of a sequence: a series of tokens. Each is a byte for its kind and a varint. The bytes of a
// text follow its length, and the elements of a list or map follow its size. These bytes travel between nodes.
//
// Thread rule: plain values. A reader borrows the answer.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/transaction.h>

#include "base/varint.h"

namespace dht::base {

/// Why an edit has changed nothing, where no Errc says that.
enum class EditRefusal : std::uint8_t {
  no_key,
  no_index,
  ids_exhausted,
  id_not_above_last,
  id_below_top,
  id_below_deleted,
  too_few_added,
  no_group,
  group_exists,
};

struct AnswerToken {
  enum class Kind : std::uint8_t { integer, text, null, null_list, list, map, ok, refusal };

  Kind kind = Kind::null;
  std::int64_t number = 0;  ///< an integer, a size, or an EditRefusal
  std::string_view text{};
};

class AnswerWriter {
 public:
  AnswerWriter& integer(std::integral auto number) { return add(Kind::integer, static_cast<std::uint64_t>(number)); }
  AnswerWriter& text(std::string_view bytes) {
    add(Kind::text, bytes.size()).bytes_.append(bytes);
    return *this;
  }
  AnswerWriter& null() { return add(Kind::null); }
  AnswerWriter& null_list() { return add(Kind::null_list); }
  AnswerWriter& list(std::size_t size) { return add(Kind::list, size); }
  AnswerWriter& map(std::size_t pairs) { return add(Kind::map, pairs); }
  AnswerWriter& ok() { return add(Kind::ok); }
  AnswerWriter& refusal(EditRefusal cause) { return add(Kind::refusal, std::to_underlying(cause)); }
  AnswerWriter& append(const AnswerWriter& tokens) {
    bytes_ += tokens.bytes_;
    return *this;
  }

  std::size_t size() const noexcept { return bytes_.size(); }
  std::string finish() && noexcept { return std::move(bytes_); }

 private:
  using Kind = AnswerToken::Kind;

  AnswerWriter& add(Kind kind, std::uint64_t number = 0) {
    bytes_ += static_cast<char>(kind);
    wire::append_varint(bytes_, number);
    return *this;
  }

  std::string bytes_;
};

class AnswerReader {
 public:
  explicit AnswerReader(std::string_view answer) noexcept : rest_(answer) {}
  explicit AnswerReader(const StepResult& edited) noexcept : rest_(edited.value ? edited.value->view() : "") {}

  bool empty() const noexcept { return rest_.empty(); }
  /// After the end, and after malformed bytes, each token is a null.
  AnswerToken next() noexcept {
    std::string_view bytes = std::exchange(rest_, {});
    if (bytes.empty()) return {};
    AnswerToken token{static_cast<AnswerToken::Kind>(bytes.front())};
    bytes.remove_prefix(1);
    std::uint64_t number = 0;
    if (token.kind > AnswerToken::Kind::refusal || !wire::take_varint(bytes, number)) return {};
    if (token.kind == AnswerToken::Kind::text) {
      if (number > bytes.size()) return {};
      token.text = bytes.substr(0, number);
    }
    token.number = static_cast<std::int64_t>(number);
    rest_ = bytes.substr(token.text.size());
    return token;
  }
  /// The next token as an integer or a size that is not negative.
  std::uint64_t count() noexcept { return static_cast<std::uint64_t>(next().number); }

 private:
  std::string_view rest_;
};

}  // namespace dht::base
