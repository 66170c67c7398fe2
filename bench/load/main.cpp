#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sstream>

#include <troupe/load_options.hpp>
#include "bench/load/load_report.hpp"
#include "chaos/discovery/live/node_protocol.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"
#include "runtime/config/units.hpp"

namespace troupe::bench {
namespace {

constexpr const char* examples =
    "Examples:\n"
    "  troupe-bench load --rate 200 --seconds 30\n"
    "  troupe-bench load --pattern spike --rate 50 --seconds 90 --report spike.html\n"
    "  troupe-bench load --url http://127.0.0.1:8080 --rate 100 --json --output before.json\n"
    "  troupe-bench load --rate 200 --compare before.json\n\n"
    "Exit codes: 0 done, 2 usage, 3 a request has no answer.";

struct load_arguments {
  std::string pattern = "constant";
  double rate = 100;
  double seconds = 10;
  std::string deadline = "100ms";
  std::string mode = "balanced";
  double hit_ratio = 0;
  std::uint64_t seed = 1;
  std::string url;
  std::vector<std::string> settings;
  bool json = false;
  std::string output;
  std::string compare;
  std::string report;
};

int usage_error(const std::string& message) {
  std::cerr << "troupe-bench: " << message << '\n';
  return 2;
}

options settings_of(const load_arguments& arguments) {
  const auto own = std::filesystem::read_symlink("/proc/self/exe").parent_path();
  config_request request;
  request.folder = *find_config_folder({}, {}, config_folders_beside(own));
  for (const auto& setting : arguments.settings) {
    auto parsed = parse_override(setting);
    if (!parsed) throw std::runtime_error(parsed.error().text);
    request.overrides.push_back(*std::move(parsed));
  }
  auto loaded = load_options(request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  auto out = std::move(loaded->values);
  out.http.enabled = false;
  return out;
}

load_target target_of(discovery_node& runtime) {
  return [&runtime](discovery_request request, answer_callback done) {
    runtime.discover(std::move(request),
                     [done = std::move(done)](const discovery_outcome& outcome) {
                       done(outcome, std::chrono::steady_clock::now());
                     });
  };
}

load_target target_of(http::transfer_loop& client, const std::string& url) {
  return [&client, url](const discovery_request& request, answer_callback done) {
    chaos::send_discovery(client, {url}, request, request.budget + std::chrono::seconds(20),
                          [request, done = std::move(done)](const result<http_response>& response,
                                                            time_point received) {
                            done(chaos::outcome_of(response, request), received);
                          });
  };
}

void show_progress(const load_second& second) {
  std::cerr << "  " << second.sent << " sent, " << second.in_time << " in time, " << second.shed
            << " shed, " << second.errors << " errors\n";
}

bool write_file(const std::string& name, const std::string& text) {
  std::ofstream stream(name, std::ios::binary);
  stream << text;
  stream.flush();
  if (!stream) std::cerr << "troupe-bench: " << name << ": cannot be written\n";
  return static_cast<bool>(stream);
}

int report_run(const load_arguments& arguments, const load_plan& plan, const load_result& result) {
  const auto as_json = to_json(plan, result);
  if (arguments.json) {
    std::cout << as_json.dump(1) << '\n';
  } else {
    print_load(plan, result, std::cout);
  }
  bool written = true;
  if (!arguments.compare.empty()) {
    std::ifstream stream(arguments.compare);
    const auto earlier = nlohmann::json::parse(stream, nullptr, false);
    if (!earlier.is_object())
      return usage_error(arguments.compare + ": is no result of an earlier run");
    compare_load(earlier, as_json, arguments.json ? std::cerr : std::cout);
  }
  if (!arguments.output.empty()) written = write_file(arguments.output, as_json.dump(1) + "\n");
  if (!arguments.report.empty())
    written = write_file(arguments.report, load_page(plan, result)) && written;
  if (!written) return 2;
  return result.answered == result.sent ? 0 : 3;
}

int load_node(const load_arguments& arguments) {
  load_plan plan;
  const auto deadline = parse_duration(arguments.deadline);
  if (!deadline || *deadline <= duration{0}) {
    return usage_error("--deadline: '" + arguments.deadline + "' is no time; write 100ms or 2s");
  }
  plan.pattern = *pattern_named(arguments.pattern);
  plan.rate = arguments.rate;
  plan.length = duration{static_cast<duration::rep>(arguments.seconds * 1e9)};
  plan.deadline = *deadline;
  plan.mode = *wire::mode_named(arguments.mode);
  plan.hit_ratio = arguments.hit_ratio;
  plan.seed = arguments.seed;
  const auto progress = [shown = isatty(STDERR_FILENO) == 1](const load_second& second) {
    if (shown) show_progress(second);
  };
  if (arguments.url.empty()) {
    discovery_node runtime(settings_of(arguments));
    const auto result = run_load(plan, target_of(runtime), progress);
    runtime.stop();
    return report_run(arguments, plan, result);
  }
  chaos::bypass_proxy();
  http::transfer_loop client;
  return report_run(arguments, plan, run_load(plan, target_of(client, arguments.url), progress));
}

int run(int count, char** values) {
  CLI::App program{"Loads a node as its callers would, and says what they saw."};
  program.require_subcommand(1);
  program.footer(examples);
  load_arguments arguments;
  auto& command = *program.add_subcommand(
      "load", "An open loop: latency counts from the intended time of sending");
  command
      .add_option("--pattern", arguments.pattern,
                  "constant, ramp-up, spike (ten times in the middle "
                  "third) or wave (constant)")
      ->check(CLI::IsMember({"constant", "ramp-up", "spike", "wave"}));
  command.add_option("--rate", arguments.rate, "Requests a second (100)")
      ->check(CLI::Range(0.1, 1e6));
  command.add_option("--seconds", arguments.seconds, "How long (10)")->check(CLI::Range(0.1, 1e5));
  command.add_option("--deadline", arguments.deadline, "Of each request (100ms)");
  command.add_option("--mode", arguments.mode, "fast, balanced or accurate (balanced)")
      ->check(CLI::IsMember({"fast", "balanced", "accurate"}, CLI::ignore_case));
  command
      .add_option("--hit-ratio", arguments.hit_ratio, "Share of inputs that were asked before (0)")
      ->check(CLI::Range(0.0, 1.0));
  command.add_option("--seed", arguments.seed, "Of times and inputs (1)");
  command.add_option("--url", arguments.url,
                     "A node's address; else one is started in this process");
  command.add_option("--set", arguments.settings,
                     "section.key=value for that node; again for more");
  command.add_flag("--json", arguments.json, "Print one JSON object");
  command.add_option("--output", arguments.output, "Write the JSON here");
  command.add_option("--compare", arguments.compare, "The JSON of an earlier run");
  command.add_option("--report", arguments.report, "Write an HTML page with plots here");
  command.footer(examples);
  try {
    program.parse(count, values);
  } catch (const CLI::ParseError& error) {
    return program.exit(error) == 0 ? 0 : 2;
  }
  return load_node(arguments);
}

}  // namespace
}  // namespace troupe::bench

int main(int count, char** values) {
  try {
    return troupe::bench::run(count, values);
  } catch (const std::exception& error) {
    std::cerr << "troupe-bench: " << error.what() << '\n';
    return 2;
  }
}
