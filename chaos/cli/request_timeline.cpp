#include "chaos/cli/request_timeline.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace troupe::chaos {

namespace {

struct line {
  time_point time;
  std::string actor;
  std::string text;
};

std::vector<line> timeline_of(const request_record& request, const run_history& history) {
  std::vector<line> out;
  const auto client = concat({"client of n", std::to_string(request.node)});
  out.push_back({request.intended, client, concat({"asks n", std::to_string(request.node)})});
  for (const auto& step : history.trace)
    out.push_back({step.time, step.target, "gets the " + step.kind});
  const auto end = request.answer_count > 0 ? request.answered : request.deadline;
  for (const auto& event : history.events) {
    if (event.time < request.intended || event.time > end) continue;
    const auto actor = event.node == 0 ? std::string("-")
                                       : concat({"n", std::to_string(event.node), "/", event.path});
    auto text = std::string(to_string(event.kind));
    if (!event.text.empty()) text += ": " + event.text;
    out.push_back({event.time, actor, "* " + text});
  }
  if (request.answer_count > 0) {
    auto text = std::string("has its answer: ") +
                (request.code == errc::none ? "a result" : std::string(to_string(request.code)));
    if (request.answer_count > 1) text += ", the first of " + std::to_string(request.answer_count);
    if (!request.mismatch.empty()) text += ", and " + request.mismatch;
    if (request.answered > request.deadline) text += ", after its deadline";
    out.push_back({request.answered, client, text});
  } else {
    out.push_back({request.deadline, client, "its deadline passes; no answer ever comes"});
  }
  std::ranges::stable_sort(out, {}, &line::time);
  return out;
}

}  // namespace

std::string request_timeline(std::uint64_t request, const run_history& history) {
  constexpr std::size_t max_lines = 60;
  if (request == 0 || request > history.requests.size()) return {};
  const auto& record = history.requests[request - 1];
  auto lines = timeline_of(record, history);
  std::ostringstream out;
  out << "request " << request << '\n';
  std::size_t shown = 0;
  for (const auto& line : lines) {
    const bool last = &line == &lines.back();
    if (++shown > max_lines && !last) continue;
    if (shown > max_lines && last)
      out << "  ... " << lines.size() - max_lines - 1 << " more lines\n";
    const auto offset_ms =
        std::chrono::duration<double, std::milli>(line.time - record.intended).count();
    out << std::fixed << std::setprecision(3) << std::setw(12) << offset_ms << " ms  " << std::left
        << std::setw(44) << line.actor << std::right << line.text << '\n';
  }
  return std::move(out).str();
}

}  // namespace troupe::chaos
