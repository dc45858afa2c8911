// SliceImport: chooses the lines of `POST /batch` that import a collection in slices, one line at a time.
//
// The first slice replaces the key under the condition of --if, and each further one requires the version of the one
// before. A slice may be sent twice, because it sets the same elements again. So if a condition fails, as after an
// unknown outcome, it is enough to know that the key still has the collection that the first slice has begun. Only a
// list would grow again, so its length tells whether it has the slice. If the cluster's entry stays, its elements are
// compared with those of the file.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "collection_digest.h"
#include "import/entry_format.h"
#include "import_outcomes.h"

namespace dht_tool {

class SliceImport {
 public:
  /// `outcomes` must outlive this object.
  SliceImport(ImportOutcomes& outcomes, bool is_dry_run) noexcept : outcomes_(outcomes), is_dry_run_(is_dry_run) {}

  /// Takes the slices in their order. `slice` must live until `is_done`.
  void begin(const Slice& slice, std::int64_t now_ms);
  /// True if the slice needs no further request.
  bool is_done() const noexcept { return next_ == Request::none; }
  void append_request(std::string& batch, std::int64_t now_ms) const;
  /// Returns false for an error that the caller must handle.
  bool take_answer(const JsonLine& answer, std::string_view line, std::int64_t now_ms);
  /// Gives the collection up.
  void refuse(std::string_view reason);

 private:
  enum class Mode : std::uint8_t { writing, comparing, ignoring };
  enum class Request : std::uint8_t { none, slice, describe, scan };

  void take_description(const JsonLine& answer, std::string_view line, std::int64_t now_ms);
  void take_scanned(const JsonLine& answer, std::string_view line, std::int64_t now_ms);
  void begin_scan();
  void end_comparison(std::int64_t now_ms);
  void end_slice();
  void end_as_changed(std::int64_t now_ms);

  ImportOutcomes& outcomes_;
  const bool is_dry_run_;
  const Slice* slice_ = nullptr;
  Mode mode_ = Mode::ignoring;
  Request next_ = Request::none;
  std::uint64_t version_ = 0;        ///< that the next slice requires
  std::uint64_t first_version_ = 0;  ///< that the first slice has left
  PresentEntry present_;
  std::uint64_t cursor_ = 0;
  CollectionDigest of_file_;
  CollectionDigest of_cluster_;
};

}  // namespace dht_tool
