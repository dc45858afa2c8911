#include "routes/long_answer.h"

#include <utility>

#include "routes/table_errors.h"

namespace dhtd {

void send_long_answer(http::Responder responder, http::ContentType type, std::unique_ptr<http::BodySource> source) {
  http::BodySource& producer = *source;
  producer.next([type, source = std::move(source), responder = std::move(responder)](http::BodyPiece first) mutable {
    if (first.failure) return send_failure(responder, *first.failure);
    if (first.last) return responder.send({200, type, 0, {}, first.bytes});
    responder.stream(type, std::move(first), std::move(source));
  });
}

}  // namespace dhtd
