#include "edit_model.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/error.h>

#include "base/float_text.h"

namespace dht::testing::simulation {
namespace {

constexpr std::string_view kHashMark = "\377dht-fields/hash";
constexpr std::string_view kSetMark = "\377dht-members/set";
constexpr std::size_t kChecksumBytes = 4;

ModelOutcome refusal_of(Errc error, const ModelValue& before) { return {before, answer_text(error, std::nullopt)}; }

ModelOutcome model_insert(const ModelEdit& edit, ModelValue value) {
  const std::size_t size_before = value.elements.size();
  for (std::size_t i = 0; i < edit.words.size(); i += value.is_hash ? 2 : 1) {
    if (edit.kind == Edit::Kind::put_fields) value.elements.erase(edit.words[i]);
    value.elements.emplace(edit.words[i], value.is_hash ? edit.words[i + 1] : "");
  }
  return {value, std::to_string(value.elements.size() - size_before)};
}

ModelOutcome model_erase(const ModelEdit& edit, ModelValue value) {
  std::size_t erased = 0;
  for (const std::string& name : edit.words)
    erased += value.elements.erase(name);
  return {value, std::to_string(erased)};
}

ModelOutcome model_add(const ModelEdit& edit, ModelValue value) {
  std::string& field = value.elements.try_emplace(edit.words[0], "0").first->second;
  const std::string_view digits = edit.kind == Edit::Kind::add_to_field ? "-0123456789" : "-0123456789.";
  if (field.find_first_not_of(digits) != std::string::npos) return refusal_of(Errc::not_an_integer, value);
  field = fmt::format("{}",
                      static_cast<double>(base::parse_float(field).value() + base::parse_float(edit.words[1]).value()));
  return {value, field};
}

ModelOutcome model_find(const ModelEdit& edit, const ModelValue& value) {
  ModelValue found{.is_hash = value.is_hash};
  for (const std::string& name : edit.words) {
    if (const auto element = value.elements.find(name); element != value.elements.end())
      found.elements.insert(*element);
  }
  return {value, text_of(found)};
}

std::vector<ModelOutcome> model_pop(const ModelEdit& edit, const ModelValue& set) {
  const int count = std::min(std::stoi(edit.words[0]), static_cast<int>(set.elements.size()));
  std::vector<ModelOutcome> outcomes;
  for (unsigned chosen = 0; chosen < 1U << set.elements.size(); ++chosen) {
    if (std::popcount(chosen) != count) continue;
    ModelValue kept;
    ModelValue popped;
    unsigned bit = 0;
    for (const auto& member : set.elements)
      ((chosen >> bit++ & 1U) != 0 ? popped : kept).elements.insert(member);
    outcomes.push_back({std::move(kept), text_of(popped)});
  }
  return outcomes;
}

std::vector<ModelOutcome> model_edit(const ModelEdit& edit, const ModelValue& value) {
  using enum Edit::Kind;
  if (edit.kind == pop_members) return model_pop(edit, value);
  if (edit.kind == erase_fields || edit.kind == erase_members) return {model_erase(edit, value)};
  if (edit.kind == add_to_field || edit.kind == add_float_to_field) return {model_add(edit, value)};
  return {may_change(edit) ? model_insert(edit, value) : model_find(edit, value)};
}

/// Reads an item of less than 16 KiB, whose length has one or two bytes.
std::optional<std::string> take_short_item(std::string_view& items) {
  const auto take_byte = [&items]() -> std::size_t {
    if (items.empty()) return SIZE_MAX / 256;
    const auto byte = static_cast<unsigned char>(items.front());
    items.remove_prefix(1);
    return byte;
  };
  std::size_t size = take_byte();
  if (size >= 128) size += (take_byte() - 1) * 128;
  if (size > items.size()) return std::nullopt;
  std::string item(items.substr(0, size));
  items.remove_prefix(size);
  return item;
}

std::optional<ModelValue> parse_stored_form(std::string_view bytes) {
  ModelValue value{.is_hash = bytes.starts_with(kHashMark)};
  if (!value.is_hash && !bytes.starts_with(kSetMark)) return std::nullopt;
  if (bytes.size() <= kHashMark.size() + kChecksumBytes) return std::nullopt;
  std::string_view items = bytes.substr(kHashMark.size(), bytes.size() - kHashMark.size() - kChecksumBytes);
  while (!items.empty()) {
    const std::optional<std::string> name = take_short_item(items);
    const std::optional<std::string> field = value.is_hash ? take_short_item(items) : "";
    if (!name || !field || !value.elements.emplace(*name, *field).second) return std::nullopt;
  }
  return value;
}

}  // namespace

std::vector<ModelOutcome> outcomes_of(const ModelEdit& edit, const ModelValue& before) {
  using enum Edit::Kind;
  if (!edit.kind && edit.words.empty()) return {{before, text_of(before)}};
  if (!edit.kind) return {{before, fmt::format("{} of {}", model_find(edit, before).answer, before.elements.size())}};
  const bool is_for_set =
      edit.kind == add_members || edit.kind == erase_members || edit.kind == pop_members || edit.kind == find_members;
  if (!before.elements.empty() && before.is_hash == is_for_set) return {refusal_of(Errc::wrong_type, before)};
  std::vector<ModelOutcome> outcomes = model_edit(edit, {.is_hash = !is_for_set, .elements = before.elements});
  for (ModelOutcome& outcome : outcomes) {
    if (outcome.after.elements.empty()) outcome.after = {};
  }
  return outcomes;
}

bool may_change(const ModelEdit& edit) noexcept {
  return edit.kind && edit.kind != Edit::Kind::find_fields && edit.kind != Edit::Kind::find_members;
}

std::string answer_text(std::error_code error, std::optional<std::string_view> bytes) {
  if (error) return "error: " + error.message();
  if (!bytes) return text_of(ModelValue{});
  if (!bytes->starts_with('\377')) return std::string(*bytes);
  const std::optional<ModelValue> value = parse_stored_form(*bytes);
  return value ? text_of(*value) : "a malformed hash or set";
}

std::string text_of(const ModelValue& value) {
  if (value.elements.empty()) return "nothing";
  std::string text = value.is_hash ? "hash(" : "set(";
  for (const auto& [name, field] : value.elements)
    text += value.is_hash ? name + '=' + field + ' ' : name + ' ';
  text.back() = ')';
  return text;
}

std::string text_of(const ModelEdit& edit) {
  constexpr std::array kNames{"put_fields",  "put_absent_fields", "erase_fields", "add_to_field", "add_float_to_field",
                              "add_members", "erase_members",     "pop_members",  "append",       "overwrite",
                              "find_fields", "find_members"};
  if (!edit.kind) return edit.words.empty() ? "get" : fmt::format("query({})", fmt::join(edit.words, " "));
  return fmt::format("{}({})", kNames.at(static_cast<std::size_t>(*edit.kind)), fmt::join(edit.words, " "));
}

}  // namespace dht::testing::simulation
