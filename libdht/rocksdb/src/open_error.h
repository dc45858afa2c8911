// OpenError: the error that `make_rocksdb_storage` throws. It has a code, and what() returns a complete sentence.
//
// Thread rule: plain values.
#pragma once

#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace dht::rocks {

/// What to do about damage that ends the node. The directory may hold last copies, or a vote that a majority needs.
inline constexpr std::string_view kDamageAdvice =
    "Keep the directory, and check the disk. Only if 'dht status' shows that the other members serve all partitions "
    "and have a majority of the voters, move the directory aside and start the node with an empty one. Otherwise first "
    "start the members that are down, or restore a backup.";

/// This class exists because std::system_error would append the text of the code to the sentence.
class OpenError final : public std::system_error {
 public:
  OpenError(std::error_code code, std::string sentence, std::string damage = {}, bool may_be_in_table = false)
      : std::system_error(code),
        sentence_(std::move(sentence)),
        damage_(std::move(damage)),
        may_be_in_table_(may_be_in_table) {}
  const char* what() const noexcept override { return sentence_.c_str(); }
  /// What is damaged. Empty for any other error, such as one of permissions, space or format.
  const std::string& damage() const noexcept { return damage_; }
  /// True if a lenient opening may succeed.
  bool may_be_in_table() const noexcept { return may_be_in_table_; }

 private:
  std::string sentence_;
  std::string damage_;
  bool may_be_in_table_;
};

inline std::error_code system_code(int number) noexcept { return {number, std::generic_category()}; }

}  // namespace dht::rocks
