#include "runtime/apps/discovery/cli/progress_line.hpp"

#include <troupe/support/clean_text.hpp>
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {

void progress_line::show_reading(const std::string& input, std::uint64_t done, std::uint64_t total,
                                 time_point now) {
  if (!is_due(now)) return;
  show("reading " + input, done, total,
       byte_count(done) + (total > 0 ? " of " + byte_count(total) : ""), now);
}

void progress_line::show_discovery(const std::string& input, std::size_t groups_done,
                                   std::size_t groups, const std::string& group, duration elapsed,
                                   duration budget, time_point now) {
  show(input, groups_done, groups,
       std::to_string(groups_done) + " of " + counted(groups, "group") + ", " + clean_text(group) +
           " for " + time_span(elapsed) + " of " + time_span(budget),
       now);
}

}  // namespace troupe::cli
