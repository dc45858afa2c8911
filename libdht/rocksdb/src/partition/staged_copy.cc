#include "partition/staged_copy.h"

#include <memory>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/sst_file_reader.h>

namespace dht::rocks {
namespace {

std::uint64_t memory_of(const OwnedChange& held) noexcept {
  constexpr std::uint64_t kOverheadBytes = 256;
  return kOverheadBytes + (2 * held.key.size()) + held.value.size();
}

}  // namespace

StagedCopy::~StagedCopy() {
  remove_segment();
  while (!held_.empty())
    release(held_.begin());
}

bool StagedCopy::append(const std::vector<OwnedChange>& chunk) {
  std::vector<std::string> keys;
  keys.reserve(chunk.size());
  for (const OwnedChange& put : chunk) {
    std::string key = entry_key(name_, order_(put.key), put.key);
    if (put.change.kind != StorageChange::Kind::put || key <= (keys.empty() ? last_key_ : keys.back())) return false;
    keys.push_back(std::move(key));
  }
  if (!file_ && !begin_segment(keys.front())) return false;
  for (std::size_t i = 0; i < chunk.size(); ++i) {
    if (!succeeded(file_->Put(keys[i], entry_value(chunk[i].view())))) return false;
    segment_ += {1, chunk[i].key.size() + chunk[i].value.size()};
    if (const auto older = held_.find(keys[i]); older != held_.end()) release(older);
  }
  last_key_ = std::move(keys.back());
  set_file_bytes(file_->FileSize());
  return true;
}

bool StagedCopy::begin_segment(const std::string& first_key) {
  Database& database = ingester_.database_;
  if (LastLevel(database.rocks()).overlaps(first_key, entries_end(name_))) return false;
  if (++ingester_.open_files_ > ingester_.most_open_files()) {
    --ingester_.open_files_;
    return false;
  }
  path_ = fmt::format("{}/{}{}", database.rocks().GetName(), kStagedFilePrefix, ++ingester_.last_file_number_);
  // Like a compaction, the writer waits for the disk after each few writes. That paces the sender.
  file_.emplace(rocksdb::EnvOptions(ingester_.options_), ingester_.options_, nullptr, /*invalidate_page_cache=*/false);
  return succeeded(file_->Open(path_));
}

bool StagedCopy::finish_segment() { return succeeded(file_->Finish()); }

bool StagedCopy::read_segment(RangeVisitor visit) {
  rocksdb::SstFileReader reader(ingester_.options_);
  if (!succeeded(reader.Open(path_))) return false;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(reader.NewIterator(options));
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    if (!visit(at->key().ToStringView(), at->value().ToStringView())) return false;
  }
  return succeeded(at->status());
}

void StagedCopy::remove_segment() {
  if (!file_) return;
  file_.reset();
  ingester_.options_.env->DeleteFile(std::exchange(path_, {}));  // after an ingestion the name is already gone
  --ingester_.open_files_;
  set_file_bytes(0);
  segment_ = {};
}

bool StagedCopy::succeeded(const rocksdb::Status& status) {
  if (!status.ok()) ingester_.database_.failure().fail(status, "cannot store a copy");
  return status.ok();
}

void StagedCopy::set_file_bytes(std::uint64_t bytes) noexcept {
  ingester_.meter_.note_staged(std::exchange(file_bytes_, bytes), bytes);
}

bool StagedCopy::hold(const std::vector<OwnedChange>& changes) {
  std::uint64_t bytes = 0;
  for (const OwnedChange& change : changes)
    bytes += memory_of(change);
  if (bytes != 0 && ingester_.held_bytes_ + bytes > ingester_.segment_bytes()) return false;
  ingester_.held_bytes_ += bytes;
  for (const OwnedChange& change : changes) {
    std::string key = entry_key(name_, order_(change.key), change.key);
    if (const auto older = held_.find(key); older != held_.end()) release(older);
    held_.emplace(std::move(key), change);
  }
  return true;
}

std::vector<OwnedChange> StagedCopy::take_held(std::size_t bytes, bool is_end) {
  std::vector<OwnedChange> taken;
  for (std::size_t sum = 0; sum < bytes && !held_.empty() && (is_end || held_.begin()->first <= last_key_);)
    sum += memory_of(taken.emplace_back(release(held_.begin())));
  return taken;
}

OwnedChange StagedCopy::release(Held::iterator held) noexcept {
  ingester_.held_bytes_ -= memory_of(held->second);
  return std::move(held_.extract(held).mapped());
}

}  // namespace dht::rocks
