// OwnedQuery: a ChangeQuery with copies of its texts, for a call that runs later.
//
// Thread rule: a plain value.
#pragma once

#include <string>

#include <dht/changes.h>

namespace dht::testing {

class OwnedQuery {
 public:
  explicit OwnedQuery(const ChangeQuery& query)
      : query_(query), prefix_(query.prefix), cursor_(query.cursor), token_(query.token) {}

  /// The views are valid until this object is moved or destroyed.
  ChangeQuery get() const noexcept {
    ChangeQuery query = query_;
    query.prefix = prefix_;
    query.cursor = cursor_;
    query.token = token_;
    return query;
  }

 private:
  ChangeQuery query_;
  std::string prefix_;
  std::string cursor_;
  std::string token_;
};

}  // namespace dht::testing
