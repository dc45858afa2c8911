// List: asks for entries in the scan order. A node asks for those of one partition, and a client for those of the
// table. See kind.h.
#pragma once

#include <algorithm>
#include <vector>

#include "request/kind.h"

namespace dht::request {

/// A part of a partition's entries. `next` is `kScanEnd` after the last part.
struct PartitionPage {
  std::vector<ListedEntry> entries{};
  ScanCursor next = kScanEnd;
  std::uint64_t count = 0;  ///< see TablePage
};

template <typename Page>
struct List {
  static constexpr Traits kTraits{MessageType::list, MessageType::list_reply, Traits::Origin::client,
                                  Traits::Target::fixed_partition};
  using Result = Page;
  static constexpr std::size_t kLeastEntryBytes = 24;
  /// A page with this many bytes, and one largest entry, fits into a frame.
  static constexpr std::uint32_t kLargestPageBytes = 1024 * 1024;

  std::uint64_t from = 0;  ///< a ScanCursor or a TableCursor
  std::uint32_t page_bytes = 0;
  std::uint32_t page_entries = 0;
  bool with_values = true;
  bool only_counts = false;
  std::string_view prefix{};
  bool skips_damaged = false;  ///< is not sent to another node
  bool summarizes = false;

  Facts facts() const { return {Effect::reads, Label::list}; }
  void for_each_view(auto visit) { visit(prefix); }

  void put(auto& out) const {
    out.put(from);
    out.put(page_bytes);
    out.put(page_entries);
    out.put(values_byte(with_values, summarizes));
    out.put(static_cast<std::uint8_t>(only_counts));
    out.put_bytes(prefix);
  }
  static List read(FixedReader& in) {
    List request{in.get<std::uint64_t>(), in.get<std::uint32_t>(), in.get<std::uint32_t>()};
    read_values_byte(in, request.with_values, request.summarizes);
    request.only_counts = in.get<std::uint8_t>() != 0;
    request.prefix = in.get_bytes();
    return request;
  }
  static void put_result(auto& out, const Page& page) {
    out.put(page.next);
    out.put(page.count);
    out.put(static_cast<std::uint32_t>(page.entries.size()));
    for (const ListedEntry& listed : page.entries) {
      out.put_bytes(listed.key);
      out.put(listed.entry.version);
      wire::put_ttl_left(out, listed.entry.ttl);
      out.put_bytes(listed.entry.value.view());
    }
  }
  static Page read_result(FixedReader& in) {
    Page page{.next = in.get<std::uint64_t>(), .count = in.get<std::uint64_t>()};
    page.entries.resize(wire::get_count(in, kLeastEntryBytes));
    for (ListedEntry& listed : page.entries) {
      listed.key = in.get_bytes();
      listed.entry.version = in.get<std::uint64_t>();
      listed.entry.ttl = wire::get_ttl_left(in);
      listed.entry.value = Value(in.get_bytes());
    }
    return page;
  }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.list(*this, std::move(handler)); }
  OperationId start(Table& table, std::chrono::milliseconds deadline, TablePageHandler handler) const {
    const ListOptions options{.prefix = prefix,
                              .with_values = with_values,
                              .only_counts = only_counts,
                              .page_bytes = std::min(page_bytes, kLargestPageBytes),
                              .page_entries = page_entries,
                              .deadline = deadline,
                              .summarizes = summarizes};
    return table.list(from, options, std::move(handler));
  }
};

using ListPartition = List<PartitionPage>;
using ListTable = List<TablePage>;

}  // namespace dht::request
