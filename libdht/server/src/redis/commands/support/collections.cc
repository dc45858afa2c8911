#include "redis/commands/support/collections.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <random>

#include "base/integer_text.h"
#include "base/name_index.h"
#include "model/type_names.h"
#include "redis/commands/support/scan_options.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kLargestIntegerSet = 512;
constexpr std::size_t kLargestSmallHash = 128;
constexpr std::size_t kLongestItemOfSmallHash = 64;
/// Up to this many names are searched one by one.
constexpr std::size_t kFewNames = 2;
/// Added to the size of each random element. Larger than its framing, so that it also limits the number of draws.
constexpr std::size_t kPickOverheadBytes = 48;

void write_scan_reply(ReplyWriter& out, const Excerpt& page) {
  const Collection collection = page.collection();
  const std::vector<Element> elements = elements_of(collection);
  out.array(2).bulk(std::to_string(page.number)).array(elements.size() * (collection.type() == ValueType::set ? 1 : 2));
  for (const Element& element : elements) {
    out.bulk(element.name);
    if (collection.type() == ValueType::hash) out.bulk(element.value);
    if (collection.type() == ValueType::sorted_set) out.bulk(double_text(dht::base::decode_score(element.value)));
  }
}

/// Draws from a shuffled sample, with the same chance of a repeat as in the whole collection.
struct DrawsWithRepeats {
  std::uint64_t state = 0;
  std::uint64_t collection_size = 0;
  std::size_t sample_size = 0;
  std::size_t drawn = 0;  ///< the number of different elements so far

  /// Returns an index into the sample.
  std::size_t next() noexcept {
    // Knuth's generator of MMIX, and a multiplication instead of a remainder: a reply may have a million draws.
    state = state * 6364136223846793005U + 1442695040888963407U;
    const std::size_t index = (state >> 32U) * collection_size >> 32U;
    return sample_size == collection_size || index < drawn ? index : next_new();
  }
  std::size_t next_new() noexcept { return drawn < sample_size ? drawn++ : 0; }
};

struct RandomPick {
  ValueType type = ValueType::set;
  std::optional<std::int64_t> count{};  ///< negative: elements may repeat
  bool with_values = false;
  std::string seed{};
  std::size_t max_reply_bytes = 0;

  bool may_fit() const noexcept {
    return count.value_or(1) >= -static_cast<std::int64_t>(max_reply_bytes / kPickOverheadBytes);
  }

  /// Asks for as many different elements as the reply can have. One is enough for a refusal.
  CollectionQuery query() const {
    const std::int64_t wanted = may_fit() ? std::abs(count.value_or(1)) : 1;
    return {.kind = CollectionQuery::Kind::sample, .limit = static_cast<std::uint64_t>(wanted), .text = seed};
  }

  void operator()(ReplyWriter& out, const Excerpt& sample) const {
    std::vector<Element> picked = elements_of(sample.collection());
    if (!count) {
      picked.empty() ? out.null() : out.bulk(picked.front().name);
      return;
    }
    if (*count < 0 && !picked.empty()) {
      std::seed_seq seeds(seed.rbegin(), seed.rend());  // independent of the draws that selected the sample
      std::minstd_rand random(seeds);
      if (picked.size() < sample.size) std::ranges::shuffle(picked, random);
      return write_with_repeats(out, picked, {random(), sample.size, picked.size()});
    }
    write_head(out, picked.size());
    for (const Element& element : picked)
      write(out, element);
  }

  /// Draws the same elements twice, because the reply must be measured without memory for each draw.
  void write_with_repeats(ReplyWriter& out, const std::vector<Element>& all, DrawsWithRepeats draws) const {
    DrawsWithRepeats trial = draws;
    std::size_t bytes = may_fit() ? 0 : SIZE_MAX;
    for (std::int64_t left = *count; left < 0 && bytes <= max_reply_bytes; ++left) {
      const Element& element = all[trial.next()];
      bytes += kPickOverheadBytes + element.name.size() + (with_values ? element.value.size() : 0);
    }
    if (bytes > max_reply_bytes) {
      out.error(limit_text(kReplyLimit) + " Ask for fewer elements at a time.");
      return;
    }
    std::string text;
    std::vector<std::size_t> starts{0};
    ReplyWriter encoder(text, out.is_resp3() ? RespVersion::three : RespVersion::two);
    const bool repeats_often = *count < -2 * std::ssize(all);
    for (std::size_t i = 0; repeats_often && i < all.size(); ++i) {
      write(encoder, all[i]);
      starts.push_back(text.size());
    }
    write_head(out, static_cast<std::size_t>(-*count));
    for (std::int64_t left = *count; left < 0; ++left) {
      const std::size_t i = draws.next();
      repeats_often ? void(out.raw({&text[starts[i]], starts[i + 1] - starts[i]})) : write(out, all[i]);
    }
  }

  void write_head(ReplyWriter& out, std::size_t elements) const {
    out.array(elements * (with_values && !out.is_resp3() ? 2 : 1));
  }

  void write(ReplyWriter& out, const Element& element) const {
    if (with_values && out.is_resp3()) out.array(2);
    out.bulk(element.name);
    if (!with_values) return;
    type == ValueType::sorted_set ? out.floating(dht::base::decode_score(element.value)) : out.bulk(element.value);
  }
};

}  // namespace

std::string_view type_name_of(ValueType type) noexcept {
  return type == ValueType::sorted_set ? "zset" : dht::base::name_of_type(type);
}

bool is_integer_set(const Collection& set) noexcept {
  if (set.type() != ValueType::set || set.size() > kLargestIntegerSet) return false;
  bool has_only_integers = true;
  for (const Element& member : set)
    has_only_integers = has_only_integers && dht::base::parse_integer(member.name);
  return has_only_integers;
}

bool is_small_hash(const Collection& hash) noexcept {
  if (hash.type() == ValueType::set || hash.size() > kLargestSmallHash) return false;
  std::size_t longest = 0;
  for (const Element& field : hash)
    longest = std::max({longest, field.name.size(), field.value.size()});
  return longest <= kLongestItemOfSmallHash;
}

std::vector<Element> elements_of(const Collection& collection) {
  std::vector<Element> elements;
  elements.reserve(collection.size());
  for (const Element& element : collection)
    elements.push_back(element);
  if (is_integer_set(collection))
    std::ranges::sort(elements, {}, [](const Element& member) { return dht::base::parse_integer(member.name); });
  return elements;
}

std::vector<std::optional<std::string_view>> find_each(const Collection& collection, Arguments names) {
  std::vector<std::optional<std::string_view>> values;
  if (names.size() <= kFewNames) {
    for (const std::string_view name : names)
      values.push_back(collection.find(name));
    return values;
  }
  dht::base::NameIndex index(names.size());
  std::vector<std::size_t> numbers;
  for (const std::string_view name : names)
    numbers.push_back(index.add(name));
  std::vector<std::optional<std::string_view>> found(index.names().size());
  for (const Element& element : collection) {
    if (const auto number = index.find(element.name); number && !found[*number]) found[*number] = element.value;
  }
  for (const std::size_t number : numbers)
    values.push_back(found[number]);
  return values;
}

std::string new_random_seed(const KeyCall& call) {
  return std::to_string(call.service.now().since_start.count()) + ' ' + std::to_string(call.seed);
}

Arguments counted_keys(const KeyCall& call, const char* too_few) {
  constexpr const char* kBadKeyCount = "ERR numkeys should be greater than 0";
  if (to_integer(call[call.command.keys.count_at], kBadKeyCount) <= 0) throw CommandError(kBadKeyCount);
  const Arguments keys = key_arguments(call.command, call.arguments);
  if (keys.empty()) throw CommandError(too_few);
  return keys;
}

bool reply_if_failed(ReplyWriter& out, const dht::StepResult& edited) {
  if (!edited.error) return false;
  if (edited.error == dht::Errc::not_an_integer) {
    out.error("ERR hash value is not an integer");
  } else {
    out.error(edited.error == dht::Errc::too_large ? kCollectionTooLarge : error_text(edited.error));
  }
  return true;
}

void reply_edit_number(ReplyWriter& out, StepResults results) {
  if (!reply_if_failed(out, results[0])) out.decimal(value_of(results[0]));
}

Translation read_with_query(std::string_view key, const CollectionQuery& query, ReplyFunction reply) {
  auto encoded = std::make_unique<const std::string>(dht::base::encode_query(query));
  const Step step = dht::base::query_step(key, *encoded);
  return {.steps = {step}, .reply = std::move(reply), .value = std::move(encoded)};
}

Translation count_elements(const KeyCall& call, ValueType type) {
  return read_excerpt(call, type, {}, [](ReplyWriter& out, const Excerpt& summary) { out.integer(summary.size); });
}

Translation has_element(const KeyCall& call, ValueType type) {
  return read_named(call, type, [name = std::string(call[2])](ReplyWriter& out, const Collection& all) {
    out.integer(all.find(name) ? 1 : 0);
  });
}

Translation scan_elements(const KeyCall& call, ValueType type) {
  parse_scan_options(call.arguments.subspan(2, 1), /*takes_type=*/false);
  try {
    const ScanOptions options = parse_scan_options(call.arguments.subspan(2), /*takes_type=*/false);
    to_pattern(options.pattern);
    const CollectionQuery scan{.kind = CollectionQuery::Kind::scan,
                               .first = static_cast<std::int64_t>(options.from),
                               .limit = options.count,
                               .text = std::string(options.pattern)};
    return read_excerpt(call, type, scan, write_scan_reply);
  } catch (const CommandError& error) {
    // Redis looks at the options only if the key exists.
    return read_excerpt(call, type, {}, [text = std::string(error.what())](ReplyWriter& out, const Excerpt& summary) {
      summary.size == 0 ? out.array(2).bulk("0").array(0) : out.error(text);
    });
  }
}

Translation pick_elements(const KeyCall& call, ValueType type) {
  RandomPick pick{.type = type, .seed = new_random_seed(call), .max_reply_bytes = call.service.limits.max_batch_bytes};
  if (type == ValueType::set && call.size() > 3) throw CommandError(kSyntaxError);
  if (call.size() > 2) pick.count = to_integer(call[2]);
  if (pick.count == INT64_MIN)
    throw CommandError("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
  pick.with_values = call.size() == 4 && is_word(call[3], type == ValueType::hash ? "withvalues" : "withscores");
  if (call.size() > 3 && !pick.with_values) throw CommandError(kSyntaxError);
  if (pick.with_values && std::abs(pick.count.value_or(1)) > INT64_MAX / 2)
    throw CommandError("ERR value is out of range");
  return read_excerpt(call, type, pick.query(), pick);
}

}  // namespace dhtd::redis
