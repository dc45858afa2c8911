#include <dht/testing/linearizability.h>

#include "explanation.h"
#include "key_model.h"
#include "large_stack.h"
#include "search.h"

namespace dht::testing {
namespace {

/// The search goes one level deeper for each operation. This is enough under a sanitizer, too.
constexpr std::size_t kStackBytesPerOperation = 8192;
constexpr std::size_t kSpareStackBytes = std::size_t{512} * 1024;

Judgement judge(std::span<const Operation> history, const LinearizabilityOptions& options) {
  const history::KeyModel model(history, options.one_clock);
  if (model.contradiction())
    return {Verdict::violated, history::explain_contradiction(history, *model.contradiction())};
  const Verdict verdict = history::Search(model, options.max_configurations).run();
  if (verdict != Verdict::violated) return {verdict, {}};
  return {verdict, history::explain_violation(history, options)};
}

}  // namespace

Judgement check_linearizability(std::span<const Operation> history, const LinearizabilityOptions& options) {
  const std::size_t stack_bytes = history.size() * kStackBytesPerOperation;
  if (stack_bytes <= kSpareStackBytes) return judge(history, options);
  return history::run_on_stack(stack_bytes + kSpareStackBytes, [&] { return judge(history, options); });
}

}  // namespace dht::testing
