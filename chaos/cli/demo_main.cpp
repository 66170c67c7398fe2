// troupe-demo, which `troupe demo` starts: plays demo.yaml on further processes of this program, and narrates it.

#include <troupe/support/clean_lines.hpp>

#include <fmt/core.h>

#include <csignal>
#include <iostream>

#include "chaos/demo/narrator.hpp"
#include "chaos/demo/shop.hpp"
#include "chaos/engine/base/temporary_folder.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/kit/live_node.hpp"
#include "chaos/kit/live_run.hpp"

namespace troupe::chaos {

/// chaos/demo/CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> demo_files();

namespace {

constexpr const char* usage =
    R"(Starts three nodes on this machine, breaks them for a minute, and says what callers saw.
Usage: troupe demo [--keep] [--set KEY=VALUE]...

  --keep           Let the nodes and the load run on after the verdict, until Ctrl-C
  --set KEY=VALUE  A setting of all nodes

Exit codes: 0 PASS, 1 FAIL, 2 usage or no start, 3 INCONCLUSIVE, 128 + N after the signal N.
)";

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a signal handler reaches nothing else
volatile std::sig_atomic_t stop_signal = 0;

void catch_stop_signals() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP})
    std::signal(number, [](int caught) { stop_signal = caught; });
  sigset_t none;  // `troupe` has blocked some.
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

// The destructors of the run then end its processes and remove its folder. The next check is planned first, because a
// rule of the workload catches exceptions.
void end_at_signal(process_world& world) {
  world.clock().call_after(std::chrono::milliseconds(20), [&world] { end_at_signal(world); });
  if (stop_signal != 0) throw std::runtime_error("interrupted");
}

int print_verdict(const run_report& report) {
  std::cout << fmt::format("\n{}  {} of {} orders succeeded, and {} had exactly one response.\n",
                           to_string(report.verdict), report.good, report.accepted,
                           report.answered_once);
  for (const std::string& reason : report.reasons)
    std::cout << "  ! " << clean_text(reason) << '\n';
  std::cout << std::flush;
  if (report.verdict == run_verdict::inconclusive) return 3;
  return report.verdict == run_verdict::pass ? 0 : 1;
}

[[noreturn]] void keep_ordering(process_world& world, double rate) {
  std::cout << "\nThe nodes and the load run on until Ctrl-C:\n\n  " << world.page_address(1)
            << '\n'
            << std::flush;
  const duration pause{static_cast<duration::rep>(1e9 / rate)};
  const auto open_orders = std::make_shared<int>(0);
  while (true) {
    world.clock().run_until(world.clock().now() + pause);
    if (*open_orders >= 200) continue;  // The node may be stuck.
    ++*open_orders;
    world.request(
        front_node, order_of_tea(),
        [open_orders](const result<http_response>& /*shown_by_the_page*/) { --*open_orders; });
  }
}

struct demo_arguments {
  bool asks_for_help = false;
  bool keeps = false;
  std::vector<std::string> settings = {};
};

demo_arguments parse_arguments(std::span<const char* const> words) {
  demo_arguments parsed;
  for (std::size_t index = 1; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (word == "--help" || word == "-h") {
      parsed.asks_for_help = true;
    } else if (word == "--keep") {
      parsed.keeps = true;
    } else if (word == "--set" && index + 1 < words.size()) {
      parsed.settings.emplace_back(words[++index]);
    } else {
      throw std::invalid_argument(
          concat({"'", word, "' is unknown, or lacks its value; see --help"}));
    }
  }
  return parsed;
}

void check_temporary_folder() try {
  const temporary_folder trial;
} catch (const std::runtime_error& failure) {
  throw std::runtime_error(
      concat({failure.what(), "; set TMPDIR to a folder that you may write to"}));
}

// With --keep a signal ends it, so the exit code of the verdict is no return value.
void play_demo(const demo_arguments& arguments, std::optional<int>& exit_code) {
  check_temporary_folder();
  const workload_definition definition = shop_workload();
  result<scenario> played = read_scenario(std::string(demo_files().at("demo.yaml")), "demo.yaml",
                                          {make_workload(definition)});
  if (!played) throw std::logic_error(played.error().text);
  add_overrides(*played, arguments.settings);
  static_cast<void>(
      live_node_options(*played));  // Rejects a wrong setting before anything is said.
  narrator story(*played, std::cout);
  live_observer observer{.before_start = end_at_signal,
                         .before_load = [&story](process_world& world) { story.start(world); }};
  if (arguments.keeps) {
    observer.after_verdict = [&](process_world& world, const run_report& report) {
      exit_code = print_verdict(report);
      keep_ordering(world, played->load.rate);
    };
  }
  std::cout << "A shop starts on three nodes. Its checkout on n1 calls pricing and labels there, "
               "and stock on n2 or n3.\n"
            << std::flush;
  exit_code = print_verdict(run_on_processes(definition, *played, {}, {}, observer).report);
}

int run_demo(std::span<const char* const> words) {
  std::optional<int> exit_code;
  try {
    catch_stop_signals();
    const demo_arguments arguments = parse_arguments(words);
    if (arguments.asks_for_help) {
      std::cout << usage;
      return 0;
    }
    play_demo(arguments, exit_code);
  } catch (const std::exception& failure) {
    if (stop_signal == 0) {
      std::cerr << "troupe demo: " << clean_lines(failure.what()) << '\n';
      return 2;
    }
    std::cerr << "\nStopped. The nodes have ended, and their files are removed.\n";
  }
  return exit_code.value_or(128 + stop_signal);
}

}  // namespace
}  // namespace troupe::chaos

int main(int count, char** arguments) {
  using namespace troupe::chaos;
  const std::span<const char* const> words(arguments, static_cast<std::size_t>(count));
  return is_live_node(words) ? troupe::chaos_main(count, arguments, std::vector{shop_workload()})
                             : run_demo(words);
}
