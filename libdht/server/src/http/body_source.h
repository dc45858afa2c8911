// BodySource: produces the body of a long answer in pieces, only as fast as the client reads them.
//
// Implementations: `KeyListSource` (handlers/key_listing.h), `EntryListSource` (handlers/entry_listing.h),
// `BatchSource` (routes/entries/batch.cc).
//
// Thread rule: `next` is called on the connection's thread, and not again before its handler was called. The source may
// call the handler on any thread, also inside `next`. The source exists until it calls the handler. The handler may
// destroy the source.
#pragma once

#include <optional>
#include <string>

#include <dht/function.h>

#include "http/failure.h"

namespace dhtd::http {

struct BodyPiece {
  std::string bytes{};
  bool last = false;
  /// Set if the rest cannot be read. If a part of the answer is sent already, the connection is closed after `bytes`,
  /// so that the body does not look complete.
  std::optional<HttpFailure> failure{};
};
using BodyPieceHandler = dht::Function<void(BodyPiece)>;

inline BodyPiece failed_piece(const HttpFailure& failure) { return {.bytes = to_json(failure), .failure = failure}; }

class BodySource {
 public:
  virtual ~BodySource() = default;
  /// Calls the handler once, with the next piece. If the node is destroyed first, the handler is destroyed and not
  /// called.
  virtual void next(BodyPieceHandler handler) = 0;
  /// True if the client, and not the node, decides how long the answer takes.
  virtual bool is_endless() const noexcept { return false; }
  /// Called on the connection's thread when the connection ends. An endless source must then fail soon.
  virtual void cancel() {}
};

}  // namespace dhtd::http
