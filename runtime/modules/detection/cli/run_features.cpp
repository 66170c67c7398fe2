#include <fmt/core.h>

#include <charconv>
#include <cmath>
#include <ostream>

#include <troupe/detection.hpp>
#include <troupe/support/text.hpp>
#include "runtime/modules/detection/cli/input_session.hpp"

namespace troupe::detection {
namespace {

void print_feature_page(std::ostream& out) {
  out << "# Features of flows\n\n`troupe features --list` writes this page. "
         "[Detection](../guides/detection.md#features) explains the groups.\n";
  std::string_view group;
  for (const feature_info& each : all_features) {
    if (std::exchange(group, each.group) != each.group)
      out << "\n## " << group << "\n\n| feature | meaning |\n|---|---|\n";
    out << "| `" << each.name << "` | " << each.meaning << " |\n";
  }
}

void print_feature_row(const measured_flow& flow, bool shows_keys, std::ostream& out) {
  const flow_key& key = flow.record.key;
  if (shows_keys)
    out << fmt::format("{:.6f},{},{},{},{},{},",
                       std::chrono::duration<double>(flow.record.start).count(), key.transport,
                       key.source.text(), key.source_port, key.target.text(), key.target_port);
  std::array<char, 20 * feature_count> line{};
  char* end = line.data();
  for (const float value : flow.features.values) {
    if (!std::isnan(value)) end = std::to_chars(end, line.end(), value).ptr;
    *end++ = ',';
  }
  end[-1] = '\n';
  out.write(line.data(), end - line.data());
}

}  // namespace

cli::exit_code run_features(const detect_request& request, cli::console& io) {
  if (request.lists_features) {
    print_feature_page(io.out);
    return cli::exit_code::done;
  }
  input_session session(request, io);
  if (const error problem = session.load()) {
    cli::print_error(io, problem.text);
    return cli::exit_code::usage;
  }
  bool has_heading = false;
  const auto print = [&](const flow_batch& batch) {
    if (!std::exchange(has_heading, true))
      io.out << (request.shows_keys ? "start,transport,source,source_port,target,target_port," : "")
             << join(all_features, ",", &feature_info::name) << '\n';
    for (const measured_flow& flow : batch) print_feature_row(flow, request.shows_keys, io.out);
    io.out.flush();
  };
  for (const std::vector<std::string>& names : session.recordings()) {
    pipeline flows({.max_tracked = session.settings().of<detection_settings>().max_tracked,
                    .on_batch = print});
    if (session.read(names, flows)) print({});
    flows.finish();
  }
  return session.outcome();
}

}  // namespace troupe::detection
