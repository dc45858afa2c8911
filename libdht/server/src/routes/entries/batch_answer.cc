#include "routes/entries/batch_answer.h"

#include <iterator>
#include <optional>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "routes/entries/entry_json.h"
#include "routes/table_errors.h"

namespace dhtd {

void append_batch_answer(std::string& out, dht::TransactionStep::Action action, const dht::StepResult& result) {
  if (action == dht::TransactionStep::Action::erase) {
    out.append("{\"status\":204}\n");
    return;
  }
  if (result.version == 0) {
    // With this version as its condition, a later put succeeds only if the key is still absent.
    append_batch_answer(out, no_such_key());
    out.insert(out.rfind('}'), R"(,"version":"0")");
    return;
  }
  const bool is_new = action == dht::TransactionStep::Action::put && !result.existed;
  out.append(is_new ? "{\"status\":201," : "{\"status\":200,");
  append_version_fields(out, result.version, result.value ? result.ttl : std::nullopt);
  if (result.value) {
    out.push_back(',');
    dht::append_bytes_field(out, "value", result.value->view());
  }
  out.append("}\n");
}

void append_batch_answer(std::string& out, const http::HttpFailure& failure) {
  fmt::format_to(std::back_inserter(out), "{{\"status\":{},", failure.status);
  out.append(http::to_json(failure), 1);
}

}  // namespace dhtd
