#include "client/request.h"

#include <variant>

namespace dht::client {
namespace {

/// Returns false if the reply is not one for this handler.
template <typename Kind>
bool pass_reply(HandlerOf<Kind>& handler, Frame frame, std::string_view sent) {
  if (wire::MessageType{frame.type} != Kind::kTraits.reply_type) return false;
  auto reply = request::decode_reply<Kind>(frame.payload);
  if (!reply) return false;
  const std::error_code error = reply->header.error_code();
  if constexpr (requires { &Kind::fits; }) {
    if (const auto asked = request::decode_request<Kind>(sent); !asked || !asked->body.fits(error, reply->result))
      return false;
  }
  handler.call(error, std::move(reply->result));
  return true;
}

bool pass_reply(Request::ReadyHandler& /*handler*/, Frame /*frame*/, std::string_view /*sent*/) { return false; }

template <typename Kind>
void pass_error(HandlerOf<Kind>& handler, std::error_code error) {
  handler.call(error, {});
}

void pass_error(HandlerOf<request::ReadChanges>& handler, std::error_code error) {
  handler.call(error,
               {.refusal = error == Errc::incompatible ? "The server has no watches. Upgrade all members." : ""});
}

void pass_error(Request::ReadyHandler& handler, std::error_code error) { handler(error); }

}  // namespace

void Request::fail(std::error_code error) {
  std::visit([error](auto& any) { pass_error(any, error); }, handler);
}

void Request::complete(Frame reply) {
  if (std::visit([&](auto& any) { return pass_reply(any, reply, payload); }, handler)) return;
  const bool is_refusal = wire::MessageType{reply.type} == wire::MessageType::done_reply;
  const auto refusal = is_refusal ? wire::decode_reply_header(reply.payload) : std::nullopt;
  if (refusal && refusal->error_code()) return fail(refusal->error_code());
  fail(may_write ? Errc::outcome_unknown : Errc::corrupt);
}

}  // namespace dht::client
