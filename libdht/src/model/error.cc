#include <dht/error.h>

#include "base/no_destructor.h"

namespace dht {

namespace {

class ErrorCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "dht"; }

  std::string message(int code) const override {
    switch (static_cast<Errc>(code)) {
      case Errc::not_applied:
        return "the request was not carried out; it may be sent again";
      case Errc::outcome_unknown:
        return "it is not known whether the write was carried out, because no answer came; it may still be applied, so "
               "retry only with a condition on the version";
      case Errc::precondition_failed:
        return "the entry does not meet the condition of the request; nothing was changed";
      case Errc::too_large:
        return "the key, the value or the message is larger than allowed; nothing was changed";
      case Errc::overloaded:
        return "too many requests are under way; nothing was changed, try again later";
      case Errc::cancelled:
        return "the operation was cancelled before anything was done";
      case Errc::stopped:
        return "the node has been stopped; nothing was changed";
      case Errc::conflict:
        return "the request conflicts with another operation; nothing was changed";
      case Errc::incompatible:
        return "the other node uses another version of the protocol or other fixed settings; nothing was changed";
      case Errc::invalid_argument:
        return "an argument is not valid; nothing was changed";
      case Errc::unreachable:
        return "no peer could be reached; nothing was changed";
      case Errc::corrupt:
        return "the data is damaged or has another format";
      case Errc::out_of_memory:
        return "a node that would keep the entry has a full disk or is at its limit of memory; nothing was changed, "
               "erase entries or add nodes";
      case Errc::would_deadlock:
        return "a blocking call was refused, because this thread may have to deliver the answer; nothing was changed, "
               "use its async_ form (dht/async.h) instead";
      case Errc::no_cluster:
        return "the node has no cluster yet; nothing was changed, try again later";
      case Errc::unchanged:
        return "the entry did not change while the request waited";
      case Errc::different_slots:
        return "the keys are in different partitions, and a member of release 0.8.0 takes that only with protocol "
               "version 6; nothing was changed, upgrade all members or run 'dht raise-protocol' at that member";
      case Errc::not_an_integer:
        return "the value is not a decimal integer of 64 bits; nothing was changed";
      case Errc::out_of_range:
        return "the sum does not fit into 64 bits, or is not a number; nothing was changed";
      case Errc::access_denied:
        return "access was denied; nothing was changed";
      case Errc::wrong_type:
        return "the value has another type (string, hash, set or sorted set) than the operation needs; nothing was "
               "changed";
      case Errc::message_gap:
        return "the subscription has ended, because it may have missed a message; subscribe again";
      case Errc::incomplete:
        return "an import has stored only a part of this collection; nothing was changed, wait for the import, repeat "
               "it, or erase the key";
    }
    return "unknown error " + std::to_string(code);
  }
};

}  // namespace

const std::error_category& error_category() noexcept {
  static const base::NoDestructor<ErrorCategory> kCategory;
  return *kCategory;
}

}  // namespace dht
