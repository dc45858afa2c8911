// Answers that refuse a call, each with a sentence for the person who asked.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "wire/control.h"

namespace dht::cluster {

inline wire::Answer refusal(Errc error, std::string message) {
  wire::Answer answer;
  answer.error = error;
  answer.message = std::move(message);
  return answer;
}

/// Refuses a call that may succeed later.
inline wire::Answer refusal_for_now(Errc error, std::string message) {
  wire::Answer answer = refusal(error, std::move(message));
  answer.try_later = true;
  return answer;
}

/// The answer that a caller gives itself if the leader has not answered. `reason` is the error of the call.
inline wire::Answer leader_unreachable(const std::error_code& reason) {
  if (reason == Errc::outcome_unknown) {
    return refusal_for_now(Errc::not_applied,
                           "the cluster's leader does not answer; the request may still be carried out");
  }
  return refusal_for_now(Errc::not_applied, "the cluster's leader cannot be reached (" + reason.message() + ")");
}

/// Returns " ACTION: NAMES.", or nothing if there are no names.
std::string advice_on(std::string_view action, std::vector<std::string> names);

inline wire::Answer no_majority() {
  return refusal_for_now(Errc::not_applied, "the leader does not reach a majority of the voters");
}

}  // namespace dht::cluster
