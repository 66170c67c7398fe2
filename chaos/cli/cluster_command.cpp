#include "chaos/cli/cluster_command.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <iomanip>
#include <ostream>

#include "chaos/cluster/scale.hpp"
#include "chaos/engine/runner/heap.hpp"

namespace troupe::chaos {
namespace {

std::string seconds_text(std::optional<duration> time) {
  return time ? concat({fixed_number(in_milliseconds(*time) / 1000, 2), " s"}) : "never";
}

int print_scale(const cluster_request& request, std::ostream& out) {
  out << "| nodes | first agreed view | after a join | after a crash | messages/s per node | KiB/s "
         "per node | KiB of heap per node | false evictions |\n"
      << "|---|---|---|---|---|---|---|---|\n";
  bool holds = true;
  for (const auto nodes : request.scale) {
    const auto report = measure_scale(nodes, request.first, heap_in_use);
    out << "| " << nodes << " | " << seconds_text(report.first_view) << " | "
        << seconds_text(report.after_join) << " | " << seconds_text(report.after_crash) << " | "
        << fixed_number(report.messages_per_second, 0) << " | "
        << fixed_number(report.bytes_per_second / 1024, 1) << " | "
        << fixed_number(report.heap_bytes / 1024, 0) << " | " << report.false_evictions << " |\n"
        << std::flush;
    holds &=
        report.first_view && report.after_join && report.after_crash && report.false_evictions == 0;
  }
  return holds ? 0 : 1;
}

}  // namespace

int cluster_command(const cluster_request& request, std::ostream& out, std::ostream& err) {
  if (!request.scale.empty()) return print_scale(request, out);
  rounds_report total;
  std::uint64_t failures = 0;
  for (std::uint64_t index = 0; index < request.seeds; ++index) {
    if (request.shows_progress) err << index << " of " << request.seeds << '\r' << std::flush;
    const auto report = play_rounds(request.first + index, request.rounds, request.scenarios);
    if (request.shows_log) out << join(report.log, "\n") << '\n';
    if (!report.violations.empty()) {
      ++failures;
      out << "FAIL seed " << request.first + index << ": " << report.violations.front() << '\n'
          << std::flush;
    }
    for (const auto& [goal, times] : report.times)
      std::ranges::copy(times, std::back_inserter(total.times[goal]));
    total.calls += report.calls;
    total.accepted_writes += report.accepted_writes;
    total.fenced_writes += report.fenced_writes;
  }
  for (auto& [goal, times] : total.times) {
    std::ranges::sort(times);
    out << std::left << std::setw(32) << goal << "p50 " << seconds_text(times[times.size() / 2])
        << "  p99 " << seconds_text(times[times.size() * 99 / 100]) << "  max "
        << seconds_text(times.back()) << "  (" << times.size() << " times)\n";
  }
  out << total.calls << " calls. The database accepted " << total.accepted_writes
      << " writes, and fenced off " << total.fenced_writes << ".\n"
      << failures << " of " << request.seeds << " seeds failed.\n";
  if (failures > 0) out << "To see one again, add --first SEED --seeds 1 --log.\n";
  return failures == 0 ? 0 : 1;
}

}  // namespace troupe::chaos
