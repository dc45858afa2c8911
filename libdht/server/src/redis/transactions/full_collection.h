// --full-collection-error=oom: the error of a full hash, set or sorted set begins with OOM instead of ERR, because
// phpredis throws no exception for ERR.
//
// Thread rule: the functions keep no state.
#pragma once

#include <string>

#include "redis/transactions/translation.h"

namespace dhtd::redis {

std::string full_collection_text(bool is_oom);
/// The error of an edit whose value would be above the limit.
std::string full_value_text(const Step& edit, bool is_oom);
/// Makes the translation answer with OOM where it would answer kCollectionTooLarge.
void report_full_collection_as_oom(Translation& translation);

}  // namespace dhtd::redis
