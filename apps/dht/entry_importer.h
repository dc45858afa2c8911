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
#include "invocation.h"
#include "json_line.h"

namespace dht_tool {

/// What has happened to the entries of a file.
struct ImportCounts {
  std::uint64_t written = 0;
  std::uint64_t skipped = 0;  ///< the cluster's entry was kept
  std::uint64_t ended = 0;
  std::uint64_t refused = 0;  ///< too large, or not allowed for the token
  std::string first_refusal;
  std::uint64_t different = 0;               ///< the part of `skipped` that has another value in the cluster
  std::vector<std::string> first_different;  ///< a few of these keys, for people
  std::string changes;                       ///< the lines of one batch for the standard output
  /// The file is an export of this cluster. Otherwise an entry of an earlier import looks newer than it is.
  bool are_versions_comparable = false;
  // Only for --dry-run. These two are parts of `written`.
  std::uint64_t created = 0;
  std::uint64_t same = 0;  ///< the cluster's entry has this value already

  std::uint64_t total() const noexcept { return written + skipped + ended + refused; }
  void add(const ImportCounts& other);
};

class EntryImporter {
 public:
  /// `call` must outlive this object. `cluster` is the id of the cluster that must get the entries.
  EntryImporter(const Invocation& call, std::string cluster)
      : call_(call), cluster_(std::move(cluster)), client_(call.server) {}

  /// Tries again while the cluster is unavailable. Throws CommandError after --timeout without progress.
  ImportCounts write(const std::vector<JsonLine>& entries, std::optional<unsigned> database);

 private:
  enum class ImportStep : std::uint8_t { put, read_version, compare, done };
  struct PendingEntry {
    const JsonLine* entry;
    ImportStep next = ImportStep::put;
    std::uint64_t present_version = 0;  ///< of the cluster's entry; zero if the key is absent
  };

  void advance(std::vector<PendingEntry>& pending);
  void send_batch(std::span<PendingEntry> pending, std::int64_t now_ms);
  void append_request(std::string& batch, const PendingEntry& pending, std::int64_t now_ms) const;
  ImportStep take_answer(PendingEntry& pending, std::string_view line);
  void compare(const JsonLine& entry, const JsonLine& present);
  void skip(const JsonLine& entry, const JsonLine& present);
  /// Returns nullopt for the keys that the nodes keep for themselves.
  std::optional<std::string> shown_key(const JsonLine& entry) const;
  void list_key(std::string_view outcome, const JsonLine& entry);
  ImportStep refuse(const PendingEntry& pending, std::string_view reason);
  double seconds_left(const JsonLine& entry, std::int64_t now_ms) const;

  const Invocation& call_;
  const std::string cluster_;
  HttpClient client_;
  JsonLineParser parser_;
  std::optional<unsigned> database_;  ///< of the present batch
  ImportCounts counts_;
  std::optional<CommandError> retried_error_;  ///< why the last batch must be sent again
};

}  // namespace dht_tool
