// The tagged fields of a member's space, the sizes of its copies, and warnings.
//
// Thread rule: pure functions.
#pragma once

#include <vector>

#include <dht/membership.h>
#include <dht/space.h>

#include "codec/tagged.h"

namespace dht::wire {

TaggedWriter write_space(const Space& space);
TaggedWriter write_copies(const CopyReport& copies);
TaggedWriter write_warning(const Warning& warning);

// These return false if the bytes are malformed.
bool read_space(TaggedReader r, Space& space);
bool read_copies(TaggedReader r, CopyReport& copies);
/// Appends the warning to `warnings`, unless it is of a kind that a later release has added.
bool read_warning(TaggedReader r, std::vector<Warning>& warnings);

}  // namespace dht::wire
