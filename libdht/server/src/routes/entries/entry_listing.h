// EntryListSource: produces the answer to `GET /kv`, the entries of the whole table, as lines of JSON.
//
// The last line has the cursor from which another request goes on, or null at the end of the table. The list is sent
// page by page as the client reads, and is never in memory as a whole.
//
// Thread rule: as in BodySource.
#pragma once

#include <cstdint>
#include <string>

#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "http/body_source.h"
#include "http/limits.h"
#include "http/responder.h"
#include "routes/parameter_reader.h"

namespace dhtd {

class EntryListSource final : public http::BodySource {
 public:
  struct Selection {
    std::string prefix{};
    dht::TableCursor from = 0;
    std::uint64_t limit = 0;  ///< the list ends after this many entries
    bool with_values = false;
    bool hides_reserved_keys = false;
    bool summarizes = false;

    bool shows(std::string_view key) const noexcept {
      return !hides_reserved_keys || !access::Database::is_reserved(key);
    }
  };

  /// `table` and `admin` must outlive this object.
  EntryListSource(dht::Table& table, const ClusterAdmin& admin, Selection selection)
      : table_(table), admin_(admin), selection_(std::move(selection)) {}
  void next(http::BodyPieceHandler handler) override;

 private:
  http::BodyPiece take(const dht::TablePage& page);
  http::BodyPiece end_with(std::error_code error, const dht::TablePage& page) const;

  dht::Table& table_;
  const ClusterAdmin& admin_;
  Selection selection_;  ///< the entries that are not listed yet
};

/// Reads the parameter `prefix`. Returns an empty text if the request has none.
std::string read_prefix(ParameterReader& reader, const http::Limits& limits);

/// Answers `GET /kv`. All references must outlive the answer.
void send_entry_listing(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits,
                        const http::Request& request, http::Responder responder);

}  // namespace dhtd
