// The tagged fields of a scrub's status, of faults of copies, and of suspect copies.
//
// Thread rule: pure functions.
#pragma once

#include <vector>

#include <dht/integrity.h>
#include <dht/membership.h>

#include "codec/tagged.h"

namespace dht::wire {

TaggedWriter write_scrub(const ScrubStatus& scrub);
TaggedWriter write_suspect(const SuspectCopy& copy);
TaggedWriter write_copy_fault(const CopyFault& fault);

// These return false if the bytes are malformed.
bool read_scrub(TaggedReader r, ScrubStatus& scrub);
bool read_suspect(TaggedReader r, SuspectCopy& copy);
/// Appends the fault to `faults`, unless a later release has added its kind or stage.
bool read_copy_fault(TaggedReader r, std::vector<CopyFault>& faults);

}  // namespace dht::wire
