#include "value_text.h"

#include <optional>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include <dht/collections.h>
#include <dht/text.h>

#include "model/collection.h"
#include "model/sequences/queue_job.h"
#include "model/sequences/stream_id.h"
#include "model/type_names.h"
#include "output.h"

namespace dht_tool {
namespace {

std::optional<dht::base::Collection> sequence_in(std::string_view value) {
  const std::optional<dht::base::Collection> collection = dht::base::Collection::in(value);
  return collection && dht::base::is_sequence(collection->type()) ? collection : std::nullopt;
}

std::string fields_of_stream_entry(const dht::base::Element& entry) {
  std::vector<std::pair<std::string, std::string>> fields;
  dht::base::walk_items(entry.value, dht::ValueType::hash,
                        [&fields](const dht::base::Element& field) { fields.emplace_back(field.name, field.value); });
  return fields_as_line(fields);
}

std::string sequence_element_as_line(const dht::base::Element& element, dht::ValueType type) {
  if (type == dht::ValueType::list) return dht::escape_as_text(element.value, "\\,");
  if (type == dht::ValueType::stream)
    return fmt::format("{} {{{}}}", dht::base::StreamId::ending(element.name).text(), fields_of_stream_entry(element));
  const auto job = dht::base::StoredJob::decode(element.name, element.value);
  return fmt::format("{}={}", dht::base::name_of_job_state(job.state), dht::escape_as_text(job.body, "\\,"));
}

std::string sequence_as_line(const dht::base::Collection& sequence) {
  std::string line = fmt::format("({})", dht::base::name_of_type(sequence.type()));
  std::string_view separator = " ";
  for (const dht::base::Element& element : sequence) {
    if (dht::base::is_bookkeeping(element.name)) continue;
    line.append(std::exchange(separator, ", ")).append(sequence_element_as_line(element, sequence.type()));
  }
  return line;
}

std::vector<std::string> row_of_sequence(const dht::base::Element& element, dht::ValueType type, std::size_t index) {
  if (type == dht::ValueType::list) return {std::to_string(index), printable(element.value)};
  if (type == dht::ValueType::stream)
    return {dht::base::StreamId::ending(element.name).text(), fields_of_stream_entry(element)};
  const auto job = dht::base::StoredJob::decode(element.name, element.value);
  return {std::to_string(job.id), dht::base::name_of_job_state(job.state), std::to_string(job.attempts),
          printable(job.body)};
}

}  // namespace

std::string bytes_as_line(std::string_view bytes) {
  static const bool kIsTerminal = ::isatty(STDOUT_FILENO) == 1;
  return kIsTerminal ? printable(bytes) : dht::escape_controls(bytes, "\\");
}

std::string value_as_line(std::string_view value) {
  if (const auto sequence = sequence_in(value)) return sequence_as_line(*sequence);
  std::string line;
  const auto add = [&line](std::string_view type, std::string_view name) {
    line.append(line.empty() ? type : ", ").append(dht::escape_as_text(name, "\\,="));
  };
  if (const auto fields = dht::fields_of(value)) {
    for (const auto& [name, content] : *fields) {
      add("(hash) ", name);
      line.append("=").append(dht::escape_as_text(content, "\\,"));
    }
  } else if (const auto members = dht::members_of(value)) {
    for (const std::string& member : *members)
      add("(set) ", member);
  } else if (const auto scores = dht::scores_of(value)) {
    for (const auto& [member, score] : *scores) {
      add("(sorted set) ", member);
      line += fmt::format("={}", score);
    }
  }
  return line.empty() ? bytes_as_line(value) : line;
}

std::string fields_as_line(const std::vector<std::pair<std::string, std::string>>& fields) {
  std::string line;
  for (const auto& [name, content] : fields) {
    line += fmt::format("{}{}={}", line.empty() ? "" : ", ", dht::escape_as_text(name, "\\,="),
                        dht::escape_as_text(content, "\\,"));
  }
  return line;
}

std::vector<std::string> titles_of_table(std::string_view type) {
  if (type == "hash") return {"FIELD", "VALUE"};
  if (type == "set") return {"MEMBER"};
  if (type == "sorted_set") return {"MEMBER", "SCORE"};
  if (type == "list") return {"INDEX", "VALUE"};
  if (type == "stream") return {"ID", "FIELDS"};
  return {"ID", "STATE", "ATTEMPTS", "VALUE"};
}

bool print_as_table(std::string_view value) {
  TableRows rows;
  if (const auto fields = dht::fields_of(value)) {
    rows.push_back(titles_of_table("hash"));
    for (const auto& [name, content] : *fields)
      rows.push_back({printable(name), printable(content)});
  } else if (const auto members = dht::members_of(value)) {
    rows.push_back(titles_of_table("set"));
    for (const std::string& member : *members)
      rows.push_back({printable(member)});
  } else if (const auto scores = dht::scores_of(value)) {
    rows.push_back(titles_of_table("sorted_set"));
    for (const auto& [member, score] : *scores)
      rows.push_back({printable(member), fmt::format("{}", score)});
  } else if (const auto sequence = sequence_in(value)) {
    rows.push_back(titles_of_table(dht::base::name_of_type(sequence->type())));
    for (const dht::base::Element& element : *sequence) {
      if (!dht::base::is_bookkeeping(element.name))
        rows.push_back(row_of_sequence(element, sequence->type(), rows.size() - 1));
    }
  }
  if (rows.empty()) return false;
  const std::string alignment(rows.front().size(), '<');
  print_table(alignment, std::move(rows));
  return true;
}

}  // namespace dht_tool
