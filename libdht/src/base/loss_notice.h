// The words by which a notice of a possible loss (`NodeStatus::possible_loss`) says that the loss is certain. The
// members pass the notice on as a text, so the server's health finds a certain loss by these words.
#pragma once

#include <string_view>

namespace dht::base {

inline constexpr std::string_view kEntriesWereLost = "Entries were lost";

inline bool reports_certain_loss(std::string_view notice) noexcept { return notice.contains(kEntriesWereLost); }

}  // namespace dht::base
