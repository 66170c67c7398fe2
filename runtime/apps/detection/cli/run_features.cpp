#include <fmt/core.h>

#include <charconv>
#include <cmath>
#include <ostream>

#include <troupe/detection.hpp>
#include <troupe/support/text.hpp>
#include "runtime/apps/detection/cli/input_session.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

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

void print_feature_object(const measured_flow& flow, bool shows_keys, std::ostream& out) {
  const flow_key& key = flow.record.key;
  out << '{';
  if (shows_keys)
    out << fmt::format(
        R"("start":{:.6f},"transport":{},"source":"{}","source_port":{},"target":"{}","target_port":{},)",
        std::chrono::duration<double>(flow.record.start).count(), key.transport, key.source.text(),
        key.source_port, key.target.text(), key.target_port);
  for (std::size_t index = 0; index < feature_count; ++index) {
    const float value = flow.features.values[index];
    out << fmt::format("\"{}\":{}{}", all_features[index].name,
                       std::isfinite(value) ? fmt::format("{}", value) : "null",
                       index + 1 < feature_count ? "," : "}\n");
  }
}

}  // namespace

cli::exit_code run_features(cli::invocation& call, cli::console& io) {
  if (call.has("--list")) {
    print_feature_page(call.text());
    for (const feature_info& each : all_features)
      call.facts()[std::string(each.name)] = {{"group", each.group}, {"meaning", each.meaning}};
    return cli::exit_code::done;
  }
  cli::require_input(call);
  const detect_request request = request_of(call);
  input_session session(request, io);
  cli::throw_if(session.load(), cli::exit_code::usage);
  const bool shows_keys = call.has("--keys");
  const auto print_row = call.as_json() ? print_feature_object : print_feature_row;
  bool needs_heading = !call.as_json();
  const auto print = [&](const flow_batch& batch) {
    if (std::exchange(needs_heading, false))
      io.out << (shows_keys ? "start,transport,source,source_port,target,target_port," : "")
             << join(all_features, ",", &feature_info::name) << '\n';
    for (const measured_flow& flow : batch) print_row(flow, shows_keys, io.out);
    io.out.flush();
  };
  for (const std::vector<std::string>& names : session.recordings()) {
    pipeline flows({.max_tracked = session.settings().of<detection_settings>().max_tracked,
                    .on_batch = print,
                    .home = session.home()});
    if (session.read(names, flows)) print({});
    flows.finish();
  }
  return session.outcome();
}

}  // namespace troupe::detection
