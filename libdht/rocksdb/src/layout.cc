#include "layout.h"

#include <array>

namespace dht::rocks {
namespace {

/// The form of an entry says which optional fields it has.
constexpr unsigned kHasCopyOf = 1;
constexpr unsigned kExpires = 2;
constexpr unsigned kHasPatches = 4;
constexpr char kPartitionForm = 0;

/// The fixed fields with which a key or a value begins.
class FixedFields {
 public:
  FixedFields() = default;
  explicit FixedFields(char first) noexcept : bytes_{first}, size_(1) {}
  FixedFields(char kind, StoredPartitionId partition) noexcept : FixedFields(kind) {
    add(partition.cluster.value).add(partition.partition, 4);
  }

  FixedFields& add(std::uint64_t number, unsigned bytes = 8) noexcept {
    for (unsigned i = 0; i < bytes; ++i)
      bytes_[size_ + i] = static_cast<char>(number >> (8 * (bytes - 1 - i)));
    size_ += bytes;
    return *this;
  }
  std::string bytes() const { return {bytes_.data(), size_}; }
  std::string followed_by(std::string_view rest) const {
    std::string made;
    made.reserve(size_ + rest.size());
    made.append(bytes_.data(), size_).append(rest);
    return made;
  }

 private:
  std::array<char, kPartitionPrefixBytes + 8 + 8> bytes_{};  ///< the key of an expiry has the most
  std::size_t size_ = 0;
};

std::uint64_t number_at(std::string_view bytes, std::size_t at, unsigned size = 8) noexcept {
  std::uint64_t number = 0;
  for (const char byte : bytes.substr(at, size))
    number = (number << 8) | static_cast<unsigned char>(byte);
  return number;
}

}  // namespace

std::string entry_key(StoredPartitionId partition, ScanCursor position, std::string_view key) {
  return FixedFields(kEntryKeys, partition).add(position).followed_by(key);
}

std::string entries_from(StoredPartitionId partition, ScanCursor from) {
  return FixedFields(kEntryKeys, partition).add(from).bytes();
}

std::string entries_end(StoredPartitionId partition) { return entries_from(partition, kScanEnd); }

std::string boundary_key(StoredPartitionId partition) { return FixedFields(kEntryKeys, partition).bytes(); }

ScanCursor position_in(std::string_view entry_key) noexcept { return number_at(entry_key, kEntryPrefixBytes - 8); }

std::string expiry_key(StoredPartitionId partition, std::uint64_t expires_at_ms, ScanCursor position,
                       std::string_view key) {
  return FixedFields(kExpiryKeys, partition).add(expires_at_ms).add(position).followed_by(key);
}

std::string expiries_from(StoredPartitionId partition, std::uint64_t from_ms) {
  return FixedFields(kExpiryKeys, partition).add(from_ms).bytes();
}

std::optional<ExpiryKeyView> parse_expiry_key(std::string_view bytes) noexcept {
  constexpr std::size_t kPrefix = 1 + 8 + 4;
  if (bytes.size() < kPrefix + 16) return std::nullopt;
  return ExpiryKeyView{number_at(bytes, kPrefix), number_at(bytes, kPrefix + 8), bytes.substr(kPrefix + 16)};
}

std::string partition_key(StoredPartitionId partition) { return FixedFields(kPartitionKeys, partition).bytes(); }

std::optional<StoredPartitionId> parse_partition_key(std::string_view bytes) {
  if (bytes.size() != 1 + 8 + 4) return std::nullopt;
  return StoredPartitionId{ClusterId{number_at(bytes, 1)}, static_cast<PartitionId>(number_at(bytes, 9, 4))};
}

std::string entry_value(const StorageChange& put, std::uint8_t patches) {
  const bool expires = put.expires_at_ms != 0;
  FixedFields fields(
      static_cast<char>((put.copy_of ? kHasCopyOf : 0) | (expires ? kExpires : 0) | (patches != 0 ? kHasPatches : 0)));
  fields.add(put.version);
  if (put.copy_of) fields.add(put.copy_of.value);
  if (expires) fields.add(put.expires_at_ms);
  if (patches != 0) fields.add(patches, 1);
  return fields.followed_by(put.value);
}

std::optional<EntryValueView> parse_entry_value(std::string_view bytes) noexcept {
  if (bytes.empty()) return std::nullopt;
  const auto form = static_cast<unsigned char>(bytes[0]);
  const bool is_copy = (form & kHasCopyOf) != 0;
  const bool expires = (form & kExpires) != 0;
  const bool has_patches = (form & kHasPatches) != 0;
  const std::size_t numbers = 1 + 8 + (is_copy ? 8U : 0U) + (expires ? 8U : 0U);
  const std::size_t header = numbers + (has_patches ? 1U : 0U);
  if (form > (kHasCopyOf | kExpires | kHasPatches) || bytes.size() < header) return std::nullopt;
  EntryValueView view{.value = bytes.substr(header), .version = number_at(bytes, 1)};
  if (is_copy) view.copy_of = ClusterId{number_at(bytes, 9)};
  if (expires) view.expires_at_ms = number_at(bytes, numbers - 8);
  if (has_patches) view.patches = static_cast<std::uint8_t>(bytes[numbers]);
  return view;
}

std::string patch_operand(const EntryValueView& base, StorageChange put, std::string_view patch) {
  put.value = patch;
  return FixedFields().add(base.version).followed_by(entry_value(put, static_cast<std::uint8_t>(base.patches + 1)));
}

std::optional<PatchOperandView> parse_patch_operand(std::string_view bytes) noexcept {
  if (bytes.size() < 8) return std::nullopt;
  const std::string_view rest = bytes.substr(8);
  const std::optional<EntryValueView> entry = parse_entry_value(rest);
  if (!entry) return std::nullopt;
  return PatchOperandView{number_at(bytes, 0), rest.substr(0, rest.size() - entry->value.size()), *entry};
}

std::string partition_value(const StorageStatistics& statistics, std::string_view state) {
  return FixedFields(kPartitionForm).add(statistics.entries).add(statistics.bytes).followed_by(state);
}

std::optional<StoredPartitionState> parse_partition_value(std::string_view bytes) {
  if (bytes.size() < 1 + 8 + 8 || bytes[0] != kPartitionForm) return std::nullopt;
  return StoredPartitionState{{number_at(bytes, 1), number_at(bytes, 9)}, std::string(bytes.substr(17))};
}

std::string number_value(std::uint64_t number) { return FixedFields().add(number).bytes(); }

std::optional<std::uint64_t> parse_number_value(std::string_view bytes) noexcept {
  if (bytes.size() != 8) return std::nullopt;
  return number_at(bytes, 0);
}

}  // namespace dht::rocks
