#include "routes/entries/batch_collections.h"

#include <array>
#include <string_view>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "base/export_slices.h"
#include "model/edit.h"
#include "model/sequences/queue_job.h"
#include "model/tree/head.h"
#include "model/tree/paging.h"
#include "routes/entries/scanned_slice.h"

namespace dhtd {
namespace {

dht::base::CollectionQuery query_of_line(const BatchLine& line) {
  return scan_query(static_cast<std::uint64_t>(line.amount), dht::base::kExportSliceBytes);
}

std::vector<dht::TransactionStep> slice_steps(const BatchLine& line, std::string& edit) {
  edit =
      dht::base::encode_edit(dht::base::kSlice, std::array<std::string_view, 2>{line.is_last ? "1" : "0", line.value});
  dht::TransactionStep slice{.action = dht::TransactionStep::Action::edit, .key = line.key, .value = edit};
  if (!line.is_first) {
    slice.condition = line.condition;
    return {slice};
  }
  slice.ttl = line.ttl;
  return {{.action = dht::TransactionStep::Action::erase, .key = line.key, .condition = line.condition}, slice};
}

}  // namespace

std::optional<http::HttpFailure> check_elements(const BatchLine& line, std::size_t max_value_bytes) {
  const std::optional<dht::base::Collection> collection = dht::base::Collection::in(line.value);
  if (!collection) return http::HttpFailure{400, "bad_request", "the value is no collection."};
  const std::size_t overhead = collection->type() == dht::ValueType::queue ? dht::base::kJobOverheadBytes : 0;
  for (const dht::base::Element& element : *collection) {
    if (element.name.size() > max_value_bytes || element.value.size() > max_value_bytes + overhead) {
      return http::HttpFailure{
          413, "too_large",
          fmt::format("an element is over the limit of {} bytes (option --max-value-bytes).", max_value_bytes)};
    }
  }
  return std::nullopt;
}

std::vector<dht::TransactionStep> collection_steps(const BatchLine& line, std::string& bytes) {
  if (line.collection_op == CollectionOp::slice) return slice_steps(line, bytes);
  if (line.collection_op == CollectionOp::describe) return {dht::base::head_step(line.key)};
  if (line.collection_op == CollectionOp::scan) {
    bytes = dht::base::encode_query(query_of_line(line));
    return {dht::base::query_step(line.key, bytes)};
  }
  dht::TransactionStep load = line.step();
  load.flags = dht::base::kIsLoad;
  return {load};
}

std::string collection_fields(const BatchLine& line, const dht::StepResult& read) {
  if (line.collection_op == CollectionOp::describe) {
    const std::optional<dht::base::Head> head = dht::base::head_in(read);
    return head ? fmt::format(R"(,"since":"{}","incomplete":{},"elements":{})", head->id, head->is_incomplete,
                              head->summary().size)
                : "";
  }
  const ScannedSlice slice = scanned_slice_in(read, query_of_line(line));
  std::string fields = fmt::format(R"(,"next":{})", slice.next);
  if (!slice.elements.empty()) dht::append_bytes_field(fields.append(","), "value", slice.elements);
  return fields;
}

}  // namespace dhtd
