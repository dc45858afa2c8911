// AssembledText: a text that the parser reports in pieces. If all pieces are adjacent in one input, the text is a view
// of that input. Otherwise the text is a copy.
//
// Thread rule: used only from the thread of its parser.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dhtd::http {

class AssembledText {
 public:
  void append(const char* at, std::size_t size) {
    if (owned_) {
      copy_.append(at, size);
    } else if (view_.empty()) {
      view_ = {at, size};
    } else if (view_.data() + view_.size() == at) {
      view_ = {view_.data(), view_.size() + size};
    } else {
      keep();
      copy_.append(at, size);
    }
  }

  /// Copies the text, so that the text stays valid without the input.
  void keep() {
    if (owned_ || view_.empty()) return;
    copy_.assign(view_);
    owned_ = true;
  }

  /// Makes room in a copy for the complete text, so that the copy does not move while it grows.
  void reserve(std::size_t whole) {
    if (owned_) copy_.reserve(whole);
  }

  void clear() noexcept {
    view_ = {};
    if (!owned_) return;
    owned_ = false;
    if (copy_.capacity() > kKeptCapacity) {
      std::string().swap(copy_);
    } else {
      copy_.clear();
    }
  }

  std::string_view view() const noexcept { return owned_ ? std::string_view(copy_) : view_; }
  std::size_t size() const noexcept { return view().size(); }
  bool is_copy() const noexcept { return owned_; }
  /// The memory of a copy, which the caller may move out; null if the text is no copy.
  std::string* copy() noexcept { return owned_ ? &copy_ : nullptr; }

 private:
  /// `clear` frees a larger buffer: a connection must not keep the memory of a large value.
  static constexpr std::size_t kKeptCapacity = 4096;

  std::string_view view_;
  std::string copy_;
  bool owned_ = false;
};

}  // namespace dhtd::http
