#include "routes/entries/etag.h"

#include "base/integer_text.h"
#include "http/text.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

using http::Field;

bool is_quoted(std::string_view tag) noexcept {
  if (tag.starts_with("W/")) tag.remove_prefix(2);
  return tag.size() >= 2 && tag.front() == '"' && tag.find('"', 1) == tag.size() - 1;
}

/// A list may have empty items (RFC 9110, 5.6.1.2).
bool is_tag_list(std::string_view list) noexcept {
  if (list == "*") return true;
  if (list == "\"*\"") return false;  // a client that means * must not overwrite a lock
  bool has_tag = list.empty();
  while (!list.empty()) {
    const std::string_view tag = http::take_item(list);
    if (!tag.empty() && !is_quoted(tag)) return false;
    has_tag |= !tag.empty();
  }
  return has_tag;
}

bool lists_version(std::string_view list, dht::Version version, bool counts_weak_tags) noexcept {
  if (version == 0) return false;
  while (!list.empty()) {
    auto tag = http::take_item(list);
    if (counts_weak_tags && tag.starts_with("W/")) tag.remove_prefix(2);
    if (tag == "*" || parse_etag(tag) == version) return true;
  }
  return false;
}

}  // namespace

std::optional<dht::Version> parse_etag(std::string_view tag) noexcept {
  if (tag.size() < 3 || tag.front() != '"' || tag.back() != '"') return std::nullopt;
  return tag[1] == '0' ? std::nullopt : dht::base::parse_decimal<dht::Version>(tag.substr(1, tag.size() - 2));
}

std::optional<dht::Version> parse_known_version(std::string_view if_none_match) noexcept {
  if (if_none_match.starts_with("W/")) if_none_match.remove_prefix(2);
  return if_none_match == "\"0\"" ? dht::Version{0} : parse_etag(if_none_match);
}

bool EntityConditions::does_match(dht::Version version) const noexcept {
  return if_match.empty() || lists_version(if_match, version, /*counts_weak_tags=*/false);
}

bool EntityConditions::is_known(dht::Version version) const noexcept {
  return lists_version(if_none_match, version, /*counts_weak_tags=*/true);
}

std::optional<dht::Precondition> EntityConditions::as_precondition() const {
  if (if_match.empty() && if_none_match == "*") return dht::Precondition::absent();
  if (!if_none_match.empty()) return std::nullopt;
  if (if_match.empty()) return dht::Precondition{};
  if (if_match == "*") return dht::Precondition::present();
  const std::optional<dht::Version> version = parse_etag(if_match);
  return version ? std::optional(dht::Precondition::matches(*version)) : std::nullopt;
}

std::optional<dht::Precondition> EntityConditions::precondition_at(dht::Version version) const {
  if (!does_match(version) || is_known(version)) return std::nullopt;
  if (if_match.empty()) return dht::Precondition{};
  return if_match == "*" ? dht::Precondition::present() : dht::Precondition::matches(version);
}

bool EntityConditions::is_well_formed() const noexcept { return is_tag_list(if_match) && is_tag_list(if_none_match); }

http::HttpFailure EntityConditions::failure() const {
  http::HttpFailure failure = precondition_failed();
  if (if_match.find("W/") != std::string::npos)
    failure.message += " A weak tag never matches. A compressing proxy adds W/ to an ETag, so send the tag without it.";
  return failure;
}

bool has_empty_condition(const http::Request& request) noexcept {
  return request.field(Field::if_match) == "" || request.field(Field::if_none_match) == "";
}

}  // namespace dhtd
