#include "patches.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "model/patch.h"

namespace dht::rocks {
namespace {

/// A value is put whole after one patch for so many of its bytes. That bounds the work of a read, and adds this much to
/// the average write.
constexpr std::size_t kValueBytesPerPatch = 4096;

/// Returns false unless each operand fits the entry before it.
bool fold_operands(std::string_view base, const std::vector<rocksdb::Slice>& operands, std::string& folded) {
  const std::optional<EntryValueView> first = parse_entry_value(base);
  if (!first) return false;
  Version version = first->version;
  std::vector<std::string_view> patches;
  patches.reserve(operands.size());
  for (const rocksdb::Slice& bytes : operands) {
    const std::optional<PatchOperandView> operand = parse_patch_operand(bytes.ToStringView());
    if (!operand || operand->base_version != version) return false;
    version = operand->entry.version;
    patches.push_back(operand->entry.value);
    folded = operand->header;
  }
  return !patches.empty() && base::append_patched(first->value, patches, folded);
}

class PatchOperator final : public rocksdb::MergeOperator {
 public:
  const char* Name() const override { return "dht.Patches"; }

  bool FullMergeV2(const MergeOperationInput& in, MergeOperationOutput* out) const override {
    const std::string_view base = in.existing_value != nullptr ? in.existing_value->ToStringView() : "";
    // RocksDB may pass the base and the result in one string.
    std::string folded;
    if (!fold_operands(base, in.operand_list, folded)) folded = kBrokenEntry;
    out->new_value = std::move(folded);
    return true;
  }
};

}  // namespace

std::string operand_if_small(const EntryValueView& base, const StorageChange& put) {
  if (base.patches >= std::min<std::size_t>(put.value.size() / kValueBytesPerPatch, UINT8_MAX)) return {};
  const std::optional<std::string> patch = base::small_diff(base.value, put.value);
  return patch ? patch_operand(base, put, *patch) : std::string();
}

std::shared_ptr<rocksdb::MergeOperator> make_patch_operator() { return std::make_shared<PatchOperator>(); }

}  // namespace dht::rocks
