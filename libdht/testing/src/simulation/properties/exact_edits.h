// ExactEdits: the edits of one key are linearizable, and answer as the model does.
//
// Thread rule: one object, one thread.
#pragma once

#include "edit_model.h"
#include "exact_order.h"

namespace dht::testing::simulation {

using AnsweredEdit = Answered<ModelEdit>;
using ExactEdits = ExactOrder<ModelEdit, ModelValue>;

}  // namespace dht::testing::simulation
