#include "tree_requests.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include <dht/transact.h>

#include "base/borrowed_steps.h"
#include "model/collection_query.h"

namespace dht::testing::simulation {
namespace {

constexpr std::chrono::milliseconds kTreeReadWait{100};

std::string value_text(ValueType type, std::string_view value) {
  if (type == ValueType::sorted_set) return fmt::format("{}", base::decode_score(value));
  return type == ValueType::set ? "0" : std::string(value);
}

std::string elements_text(const base::Collection& collection) {
  TreeElements elements;
  for (const base::Element& element : collection)
    elements.emplace_back(element.name, value_text(collection.type(), element.value));
  return text_of(collection.type(), std::move(elements));
}

std::string stored_number(const TreeStep& step) {
  return step.type == ValueType::sorted_set ? base::encode_score(static_cast<double>(step.number))
                                            : std::to_string(step.number);
}

/// The value that a `replace` or a `put_string` stores.
std::string value_put_by(const TreeStep& step) {
  if (step.kind == TreeStep::Kind::put_string) return std::string(kPlainString);
  std::vector<std::string> names = step.names;
  std::ranges::sort(names);
  base::CollectionWriter writer(step.type);
  for (const std::string& name : names)
    writer.add(name, stored_number(step));
  return std::move(writer).finish().value();
}

/// For `find`, `grow`, `shrink` and `increment`.
Edit::Kind edit_kind_of(const TreeStep& step) {
  using enum Edit::Kind;
  const auto choose = [&step](Edit::Kind of_hash, Edit::Kind of_set, base::SortedSetEdit of_sorted_set) {
    if (step.type == ValueType::sorted_set) return static_cast<Edit::Kind>(of_sorted_set);
    return step.type == ValueType::hash ? of_hash : of_set;
  };
  if (step.kind == TreeStep::Kind::find) return choose(find_fields, find_members, base::SortedSetEdit::find);
  if (step.kind == TreeStep::Kind::shrink) return choose(erase_fields, erase_members, base::SortedSetEdit::erase);
  return choose(step.kind == TreeStep::Kind::grow ? put_fields : add_to_field, add_members, base::SortedSetEdit::put);
}

Edit edit_of_names(const TreeStep& step) {
  const bool stores = step.kind == TreeStep::Kind::grow || step.kind == TreeStep::Kind::increment;
  const bool has_scores = stores && step.type == ValueType::sorted_set;
  if (has_scores && step.kind == TreeStep::Kind::increment)
    return Edit::add_to_score(step.names.front(), static_cast<double>(step.number));
  const std::string number = stored_number(step);
  const std::string no_options(1, '\0');
  std::vector<std::string_view> words;
  if (has_scores) words.emplace_back(no_options);
  for (const std::string& name : step.names) {
    if (has_scores) words.emplace_back(number);
    words.emplace_back(name);
    if (stores && step.type == ValueType::hash) words.emplace_back(number);
  }
  return {edit_kind_of(step), words};
}

base::CollectionQuery query_of(const TreeStep& step) {
  if (step.kind == TreeStep::Kind::size) return {};
  return {.kind = base::CollectionQuery::Kind::by_rank, .is_reversed = true, .last = step.number - 1};
}

TransactionStep table_step_of(const TreeStep& step, const std::string& key) {
  using enum TreeStep::Kind;
  if (step.kind == read) return TransactionStep::read(key);
  if (step.kind == size || step.kind == highest)
    return borrowed::to_owned(base::query_step(key, base::encode_query(query_of(step))));
  if (step.kind == erase) return TransactionStep::erase(key);
  if (step.kind == expire) return TransactionStep::expire(key, std::chrono::milliseconds(step.number));
  if (step.kind == erase_scores)
    return Edit::erase_scores_between(std::numeric_limits<double>::lowest(), static_cast<double>(step.number)).on(key);
  if (step.kind != replace && step.kind != put_string) return edit_of_names(step).on(key);
  TransactionStep put = TransactionStep::put(key, value_put_by(step));
  // A plain put leaves a large collection flat until its first edit.
  if (step.kind == replace && step.number % 2 == 0) put.flags = base::kIsLoad;
  return put;
}

/// For a `read` or a `size`.
void add_sight(const TreeStep& step, TreeSight sight, TreeAnswer& answer) {
  answer.text = step.kind == TreeStep::Kind::size ? std::to_string(sight.size) : sight.elements.value_or("a summary");
  answer.sights.push_back(std::move(sight));
}

/// Sets `answer.text` for this step alone.
void take_step_result(const TreeStep& step, const std::string& key, const StepResult& result, TreeAnswer& answer) {
  using enum TreeStep::Kind;
  const std::string_view value = result.value ? result.value->view() : "";
  if (step.kind == read) {
    const std::optional entry = result.value.transform([&](const Value& all) { return Entry{all, result.version}; });
    add_sight(step, sight_of_tree(key, entry), answer);
  } else if (step.kind == size) {
    add_sight(step, {key, result.version, base::excerpt_in(result, query_of(step)).size}, answer);
  } else if (step.kind == highest) {
    answer.text = elements_text(base::excerpt_in(result, query_of(step)).collection());
  } else if (step.kind == find) {
    const auto found = base::Collection::in(value).value_or(base::Collection(step.type)).find(step.names.front());
    answer.text = found ? value_text(step.type, *found) : "";
  } else if (step.kind == erase || step.kind == expire) {
    answer.text = result.existed ? "1" : "0";
  } else if (step.kind == increment) {
    answer.text = value_text(step.type, value);
  } else {
    answer.text = step.kind == replace || step.kind == put_string ? "OK" : value;
  }
}

TreeAnswer tree_answer_of(const TreeKeyNames& keys, const TreeOperation& operation, std::error_code error,
                          const TransactionResult& result) {
  if (error == Errc::wrong_type) return {.text = std::string(kWrongTypeAnswer)};
  if (error) return {error};
  TreeAnswer answer;
  std::vector<std::string> texts;
  for (std::size_t i = 0; i < operation.steps.size(); ++i) {
    take_step_result(operation.steps[i], keys.at(operation.steps[i].key), result.steps.at(i), answer);
    texts.push_back(answer.text);
    answer.versions[operation.steps[i].key] = result.steps[i].version;
  }
  answer.text = join_answers(texts);
  return answer;
}

TreeAnswer answer_of_read(const TreeStep& step, const std::string& key, std::error_code error,
                          const std::optional<Entry>& entry) {
  TreeAnswer answer{error};
  if (!error) add_sight(step, sight_of_tree(key, entry), answer);
  return answer;
}

void list_tree(Table& table, TableCursor from, const TreeStep& step, const std::string& key,
               std::chrono::milliseconds deadline, Function<void(TreeAnswer)> handler) {
  const ListOptions options{.prefix = key, .deadline = deadline, .summarizes = step.kind == TreeStep::Kind::size};
  table.list(from, options,
             [&table, step, key, deadline, handler = std::move(handler)](std::error_code error,
                                                                         const TablePage& page) mutable {
               if (error || (page.entries.empty() && page.next == 0))
                 return handler(answer_of_read(step, key, error, std::nullopt));
               if (!page.entries.empty()) return handler(answer_of_read(step, key, {}, page.entries.front().entry));
               list_tree(table, page.next, step, key, deadline, std::move(handler));
             });
}

}  // namespace

TreeSight sight_of_tree(std::string key, const std::optional<Entry>& entry) {
  if (!entry) return {.key = std::move(key), .elements = text_of(ValueType::hash, {})};
  TreeSight sight{std::move(key), entry->version};
  const std::optional<CollectionSummary> summary = summary_of(*entry);
  if (summary) sight.size = summary->size;
  if (summary && !summary->has_elements) return sight;
  const std::optional<base::Collection> collection = base::Collection::in(entry->value.view());
  sight.elements = collection ? elements_text(*collection) : std::string(entry->value.view());
  return sight;
}

void send_tree_operation(Table& table, const TreeKeyNames& keys, const TreeOperation& operation,
                         std::chrono::milliseconds deadline, Function<void(TreeAnswer)> handler) {
  const TreeStep& first = operation.steps.front();
  const std::string& key = keys.at(first.key);
  if (operation.is_listing) return list_tree(table, 0, first, key, deadline, std::move(handler));
  const bool is_single = operation.steps.size() == 1;
  if (is_single && first.kind <= TreeStep::Kind::size) {
    table.get(key,
              {.deadline = operation.changed_from ? kTreeReadWait : deadline,
               .changed_from = operation.changed_from,
               .summarizes = first.kind == TreeStep::Kind::size},
              [first, key, handler = std::move(handler)](std::error_code error, std::optional<Entry> entry) mutable {
                handler(answer_of_read(first, key, error, entry));
              });
    return;
  }
  std::vector<TransactionStep> steps;
  for (const TreeStep& step : operation.steps)
    steps.push_back(table_step_of(step, keys.at(step.key)));
  auto on_result = [keys, operation, handler = std::move(handler)](std::error_code error,
                                                                   const TransactionResult& result) mutable {
    handler(tree_answer_of(keys, operation, error, result));
  };
  const bool is_put = steps.front().action == TransactionStep::Action::put && steps.front().flags == 0;
  if (!is_single || (!is_put && first.kind != TreeStep::Kind::erase)) {
    table.transact(steps, {.deadline = deadline}, std::move(on_result));
    return;
  }
  WriteHandler on_written = [on_result = std::move(on_result)](std::error_code error, WriteResult written) mutable {
    TransactionResult result;
    result.steps.emplace_back().existed = written.existed;
    on_result(error, result);
  };
  if (is_put) {
    table.put(key, steps.front().value, {.deadline = deadline}, std::move(on_written));
  } else {
    table.erase(key, {.deadline = deadline}, std::move(on_written));
  }
}

TreeAnswer run_tree_operation_on_copies(Table& table, const TreeKeyNames& keys, const TreeOperation& operation,
                                        std::chrono::milliseconds deadline) {
  const auto run_steps = [&](Transaction& transaction) {
    TransactionResult result;
    for (const TreeStep& step : operation.steps)
      result.steps.push_back(transaction.table().transact({table_step_of(step, keys.at(step.key))}).steps.at(0));
    return result;
  };
  try {
    TreeAnswer answer = tree_answer_of(keys, operation, {}, transact(table, run_steps, {.deadline = deadline}));
    answer.sights.clear();  // their versions may be provisional
    return answer;
  } catch (const std::system_error& error) {
    return tree_answer_of(keys, operation, error.code(), {});
  }
}

}  // namespace dht::testing::simulation
