#include <functional>
#include <iomanip>
#include <ostream>
#include <stdexcept>
#include <tuple>

#include <troupe/support/clean_lines.hpp>
#include "chaos/cli/commands.hpp"
#include "chaos/cli/html.hpp"
#include "chaos/cli/json.hpp"
#include "chaos/discovery/live/run_live.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/live_run.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::chaos {

namespace {

// Chooses the requested mode if the faults allow it. With `auto`, nodes in this process are
// preferred where both modes are possible, because such a run shows more.
live_support choose_live_mode(const scenario& scenario, const std::string& requested_mode) {
  auto out = live_support_of(scenario);
  if (requested_mode == "auto" || out.mode == live_mode::unsupported) return out;
  const auto mode = requested_mode == "own" ? live_mode::own_process : live_mode::child_process;
  for (const auto& plan : scenario.faults) {
    if (plan.family->live != mode && plan.family->live != live_mode::both) return {{}, out.reason};
  }
  out.mode = mode;
  return out;
}

void print_restart_times(const run_result& result, std::ostream& out) {
  if (result.serving.empty()) return;
  out << "  killed     from the kill to the next life, in ms:\n";
  for (auto [kind, times] : result.serving) {
    out << "             " << std::left << std::setw(12) << to_string(kind) << std::right
        << std::setw(7) << times.size() << " times, p50 " << std::setprecision(3)
        << in_milliseconds(quantile(times, 0.5)) << ", p99 "
        << in_milliseconds(quantile(times, 0.99)) << '\n';
  }
  constexpr double mebibyte = 1 << 20;
  out << std::setprecision(2) << "  heap       "
      << static_cast<double>(result.heap_before) / mebibyte << " MiB in use before the faults, "
      << static_cast<double>(result.heap_after) / mebibyte << " MiB after them\n";
}

run_options options_of(const scenario& scenario, const live_request& request, terminal& terminal) {
  run_options options;
  options.seed = request.seed;
  if (scenario.replay) {
    if (!request.seed_given) options.seed = scenario.replay->seed;
    options.last_request = scenario.replay->last_request;
    warn_if_older(*scenario.replay, terminal);
  }
  if (terminal.progress)
    options.on_phase = [&terminal](const std::string& phase) { terminal.err << phase << '\n'; };
  return options;
}

exit_status print_result(const scenario& scenario, const live_request& request,
                         const run_options& options, const run_result& result, terminal& terminal) {
  if (request.json) {
    terminal.out << to_json(scenario, options, result, nullptr) << '\n';
  } else {
    summarize(scenario, options, result, nullptr, terminal);
    print_restart_times(result, terminal.out);
  }
  if (!request.report.empty() &&
      !write_page(request.report, to_html(scenario, options, result, nullptr), terminal)) {
    return 2;
  }
  return status_of(result.report.verdict);
}

// A scenario that cannot be played counts as FAIL: it did not pass, and the usage was not wrong.
exit_status run_and_print(const scenario& scenario, const live_request& request,
                          const run_options& options, terminal& terminal,
                          const std::function<run_result()>& run) {
  try {
    return print_result(scenario, request, options, run(), terminal);
  } catch (const std::exception& error) {
    terminal.err << "troupe-chaos: FAIL: could not be played: " << clean_lines(error.what())
                 << '\n';
    return status_of(run_verdict::fail);
  }
}

// The host part of a URL such as "http://[::1]:8080".
std::string host_of(std::string_view url) {
  constexpr std::string_view scheme = "http://";
  if (!url.starts_with(scheme)) return {};
  url.remove_prefix(scheme.size());
  if (url.starts_with('[')) return std::string(url.substr(1, url.find(']') - 1));
  return std::string(url.substr(0, url.find_first_of(":/")));
}

exit_status attach(const scenario& scenario, const live_request& request, terminal& terminal) {
  if (const auto rejection = attach_rejection(scenario); !rejection.empty()) {
    return usage_error(
        terminal, scenario.name + " cannot be played with a node that runs already: " + rejection);
  }
  const auto host = host_of(request.node);
  if (http::kind_of_address(host == "localhost" ? "127.0.0.1" : host) !=
      http::address_kind::loopback) {
    return usage_error(terminal,
                       "--node: '" + request.node +
                           "' is not on this machine; write http://127.0.0.1:8080 or the like");
  }
  attachment attachment{request.node, {}, {}};
  for (const auto& [file, name, into] :
       {std::tuple(request.key_file, "--key-file", &attachment.key),
        std::tuple(request.token_file, "--token-file", &attachment.token)}) {
    if (file.empty()) continue;
    auto token = http::read_token(file, name);
    if (!token) return usage_error(terminal, token.error().text);
    *into = *std::move(token);
  }
  const auto options = options_of(scenario, request, terminal);
  return run_and_print(scenario, request, options, terminal,
                       [&] { return run_attached(scenario, options, attachment); });
}

}  // namespace

exit_status run_command(const live_request& request, terminal& terminal) {
  // The page must be writable before any fault is injected.
  if (!request.report.empty() && !write_page(request.report, "", terminal)) return 2;
  auto loaded = load_scenario(find_scenario(request.scenario, terminal), terminal.workloads);
  if (!loaded) return usage_error(terminal, loaded.error().text);
  add_overrides(*loaded, request.settings);
  const auto& loaded_scenario = *loaded;
  if (!request.node.empty()) return attach(loaded_scenario, request, terminal);
  if (const auto& play = loaded_scenario.workload->run_live; play && request.mode != "own") {
    const auto options = options_of(loaded_scenario, request, terminal);
    return run_and_print(loaded_scenario, request, options, terminal,
                         [&] { return play(loaded_scenario, options, request.folder); });
  }
  if (!request.folder.empty())
    return usage_error(terminal, "--keep needs a workload with `clients`");
  const auto support = choose_live_mode(loaded_scenario, request.mode);
  if (support.mode == live_mode::unsupported) {
    return usage_error(terminal, loaded_scenario.name +
                                     " cannot be played live there; its faults happen" +
                                     support.reason + "\nPlay it with `troupe-chaos simulate " +
                                     loaded_scenario.name + "`");
  }
  const auto options = options_of(loaded_scenario, request, terminal);
  return run_and_print(loaded_scenario, request, options, terminal,
                       [&] { return run_live(loaded_scenario, options, support.mode); });
}

}  // namespace troupe::chaos
