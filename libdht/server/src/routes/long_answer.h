// send_long_answer: answers with a body that a BodySource produces.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include <memory>

#include "http/body_source.h"
#include "http/responder.h"
#include "http/response.h"

namespace dhtd {

/// Answers with all pieces of `source`. If the first piece fails, the client gets its failure. If a later piece fails,
/// the connection is closed.
void send_long_answer(http::Responder responder, http::ContentType type, std::unique_ptr<http::BodySource> source);

}  // namespace dhtd
