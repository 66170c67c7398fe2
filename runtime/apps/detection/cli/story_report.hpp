// The stories of hosts as text for a terminal.
#pragma once

#include "actors/apps/detection/story_book.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::detection {

/// The report of `troupe hunt`, below its title.
[[nodiscard]] std::string hunt_text(const hunt_result& found, const hunt_query& query,
                                    std::uint64_t records, const cli::style& style);
/// For the report of `troupe detect`: the stories of the first hosts with an alert, and a hint at the others.
[[nodiscard]] std::string alerted_stories_text(const story_book& stories, const cli::style& style);

}  // namespace troupe::detection
