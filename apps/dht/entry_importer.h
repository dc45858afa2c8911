// EntryImporter: writes entries of an export with `POST /batch`, by the rule of `dht import --if`.
//
// With the rule `newer` the importer first tries a put on the condition that the key is absent. If the key exists, the
// importer reads the key's version. If this version is older than the file's, the importer tries a put on the condition
// that the version is unchanged. So the import never overwrites what a client writes meanwhile. With the rule `absent`
// it reads an existing key, too, to tell the user whether the values differ.
//
// The import runs in the tool, so tokens, limits and replication apply as for any client, and no node keeps its state.
// The price is that entries get new versions.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "http_client.h"
#include "import_outcomes.h"
#include "slice_import.h"

namespace dht_tool {

class EntryImporter {
 public:
  /// `call` must outlive this object. `cluster` is the id of the cluster that must get the entries.
  EntryImporter(const Invocation& call, std::string cluster)
      : call_(call),
        cluster_(std::move(cluster)),
        client_(call.server),
        outcomes_(call),
        slices_(outcomes_, call.is_dry_run) {}

  /// Tries again while the cluster is unavailable. Throws CommandError after --timeout without progress.
  ImportCounts write(const std::vector<JsonLine>& entries, std::optional<unsigned> database);
  /// The same for a slice. One object must get all slices of a collection, in their order.
  ImportCounts write(const Slice& slice, std::optional<unsigned> database);

 private:
  enum class ImportStep : std::uint8_t { put, read_version, compare, slice, done };
  struct PendingEntry {
    const JsonLine* entry;
    ImportStep next = ImportStep::put;
    std::uint64_t present_version = 0;  ///< of the cluster's entry; zero if the key is absent
    bool is_load = false;               ///< the put may store a tree
    bool only_describes = false;        ///< the cluster's value cannot be read
  };

  ImportCounts finish(std::vector<PendingEntry> pending);
  void advance(std::vector<PendingEntry>& pending);
  void send_batch(std::span<PendingEntry> pending, std::int64_t now_ms);
  void append_request(std::string& batch, const PendingEntry& pending, std::int64_t now_ms) const;
  ImportStep take_answer(PendingEntry& pending, std::string_view line);
  ImportStep take_present(PendingEntry& pending, const JsonLine& answer, std::string_view line);
  ImportStep take_error(PendingEntry& pending, const JsonLine& answer, std::string_view line);
  ImportStep refuse(const PendingEntry& pending, std::string_view reason);

  const Invocation& call_;
  const std::string cluster_;
  HttpClient client_;
  JsonLineParser parser_;
  ImportOutcomes outcomes_;
  SliceImport slices_;
  std::optional<CommandError> retried_error_;  ///< why the last batch must be sent again
};

}  // namespace dht_tool
