#include "spooled_trees.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "base/export_slices.h"
#include "base/integer_text.h"
#include "http_client.h"
#include "model/tree/collection_tree.h"

namespace dht_tool {
namespace {

constexpr dht::base::PageSizes kAnyPageSizes{SIZE_MAX, SIZE_MAX};

/// Gives the last line of each page of one tree.
class SpooledPageSource final : public dht::base::PageSource {
 public:
  SpooledPageSource(const File& spool, JsonLineParser& parser, std::vector<SpooledPage> pages,
                    dht::Version head_version)
      : spool_(spool), parser_(parser), pages_(std::move(pages)), head_version_(head_version) {
    std::ranges::stable_sort(pages_, {}, &SpooledPage::number);
  }

  std::optional<std::string> read(dht::base::PageNumber number) override {
    const auto lines = std::ranges::equal_range(pages_, number, {}, &SpooledPage::number);
    if (lines.empty()) return std::nullopt;
    std::optional<JsonLine> page = parser_.parse(spool_.read_at(lines.back().offset, lines.back().bytes));
    if (!page || page->version > head_version_) return std::nullopt;
    return std::move(page->value);
  }

 private:
  const File& spool_;
  JsonLineParser& parser_;
  std::vector<SpooledPage> pages_;
  dht::Version head_version_;
};

std::string fields_of_head(const JsonLine& entry) {
  std::string fields;
  dht::append_bytes_field(fields, "key", entry.key);
  fmt::format_to(std::back_inserter(fields), R"(,"version":"{}")", entry.version);
  if (entry.ttl_s && entry.end_ms)
    fmt::format_to(std::back_inserter(fields), R"(,"ttl":{},"end_ms":{:.0f})", *entry.ttl_s, *entry.end_ms);
  return fields;
}

/// Passes the elements that can be read to `take`, as the flat forms of slices. Returns false if the tree has a gap.
bool read_slices(const dht::base::Head& head, dht::base::PageSource& pages,
                 const std::function<void(std::string)>& take) {
  using dht::base::kExportSliceBytes;
  const std::size_t most_elements = head.type == dht::ValueType::sorted_set ? dht::base::kMostSliceMembers : SIZE_MAX;
  dht::base::CollectionWriter slice(head.type);
  std::size_t elements = 0;
  const auto end_slice = [&] {
    elements = 0;
    if (auto flat = std::exchange(slice, dht::base::CollectionWriter(head.type)).finish()) take(*std::move(flat));
  };
  const auto add = [&](std::string_view name, std::string_view value) {
    slice.add(name, value);
    if (++elements == most_elements || slice.bytes() >= kExportSliceBytes) end_slice();
    return true;
  };
  // A CollectionTree keeps the pages that it has read, so each one visits only about the ranks of one slice.
  const std::size_t ranks = head.size / (head.flat_bytes / kExportSliceBytes + 1) + 1;
  bool is_sound = true;
  for (std::size_t first = 0; first < head.size; first += ranks) {
    dht::base::CollectionTree tree(head, kAnyPageSizes, pages);
    tree.visit(dht::base::RankRange{first, std::min(head.size, first + ranks)}, add);
    is_sound = is_sound && !tree.has_gap();
  }
  end_slice();
  return is_sound;
}

}  // namespace

void SpooledTrees::add_page(std::string owner, std::string_view line, std::uint64_t offset) {
  std::string_view name = line.substr(kPageLineBegin.size());
  name = name.substr(0, name.find('"'));
  const std::size_t dot = name.find('.');
  const auto tree = dht::base::parse_decimal<dht::base::TreeId>(name.substr(0, dot));
  const auto number = dht::base::parse_decimal<dht::base::PageNumber>(name.substr(dot + 1));
  if (dot == std::string_view::npos || !tree || !number) throw to_command_error(200, "");
  pages_[{std::move(owner), *tree}].push_back({*number, offset, line.size()});
}

void SpooledTrees::write(const JsonLine& entry, const dht::base::Head& head, std::uint64_t most_unsliced_bytes,
                         const Write& write) {
  SpooledPageSource pages(spool_, parser_, std::exchange(pages_[{entry.key, head.id}], {}), entry.version);
  std::string out;
  if (head.flat_bytes <= most_unsliced_bytes && !head.is_incomplete) {
    dht::base::CollectionTree tree(head, kAnyPageSizes, pages);
    const std::string flat = tree.flat_form();
    if (!tree.has_gap()) {
      dht::append_bytes_field(out.append("{").append(fields_of_head(entry)).append(","), "value", flat);
      return write(out.append("}\n"));
    }
  }
  if (!std::exchange(has_second_format_, true)) write(dht::base::kSecondFormatLine);
  dht::base::SliceWriter slices(fields_of_head(entry));
  const bool is_sound = read_slices(head, pages, [&](std::string elements) {
    slices.add(out, std::move(elements));
    write(std::exchange(out, {}));
  });
  slices.finish(out, !is_sound ? "corrupt" : head.is_incomplete ? "incomplete" : "");
  write(out);
}

}  // namespace dht_tool
