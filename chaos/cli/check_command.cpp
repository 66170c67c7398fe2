#include "chaos/cli/check_command.hpp"

#include <sys/resource.h>

#include <troupe/support/clean_lines.hpp>
#include <troupe/support/setting_text.hpp>

#include <fmt/format.h>
#include <csignal>
#include <nlohmann/json.hpp>
#include <ostream>

#include "chaos/check/check_report.hpp"
#include "chaos/check/fault_trial.hpp"
#include "chaos/check/standard_faults.hpp"
#include "chaos/check/state_trial.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/live_run.hpp"

namespace troupe::chaos {
namespace {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a signal handler reaches nothing else
std::atomic<int> interrupting_signal = 0;

template <class T>
T valid_input(result<T> input) {
  if (!input) throw std::runtime_error(input.error().text);
  return *std::move(input);
}

duration time_option(std::string_view name, const std::string& text, duration max_time) {
  const std::optional<duration> time = parse_duration(text);
  if (time && *time >= std::chrono::milliseconds(10) && *time <= max_time) return *time;
  throw std::runtime_error(fmt::format("{}: {} is no time from 10ms to {}, with its unit", name,
                                       in_quotes(text), duration_text(max_time)));
}

std::string read_option(const std::string& text) {
  const bool is_path = text.starts_with('/') && text.find_first_of(" \t\r\n") == std::string::npos;
  if (text.empty() || is_path || nlohmann::json::accept(text)) return text;
  throw std::runtime_error(
      fmt::format("--read: {} is neither a request in JSON nor a path such as /carts/{{key}}",
                  in_quotes(text)));
}

// Each open call has a socket.
void allow_many_sockets() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = std::max(files.rlim_cur, std::min<rlim_t>(files.rlim_max, 65'536));
  ::setrlimit(RLIMIT_NOFILE, &files);
}

/// Plays the faults of one check, and prints each outcome as it comes. Bad input throws std::runtime_error.
class check_session {
 public:
  check_session(const check_request& request, terminal& console, check_report& checked)
      : request_(request),
        console_(console),
        checked_(checked),
        program_{
            .command = request.command,
            .samples = valid_input(load_samples(request.samples_file)),
            .route = request.route,
            .read = read_option(request.read),
            .start_time = time_option("--start-time", request.start_time, std::chrono::minutes(30)),
            .seed = request.seed,
            .is_interrupted = [] { return interrupting_signal != 0; }} {}

  void play_standard_faults() {
    std::vector<std::string> names =
        request_.only.empty() ? standard_fault_names(request_.nodes > 1) : request_.only;
    for (const std::string& name : request_.skipped) std::erase(names, name);
    if (names.empty()) throw std::runtime_error("--skip leaves no fault to play");
    std::optional<duration> deadline;
    if (!request_.deadline.empty())
      deadline = time_option("--deadline", request_.deadline, std::chrono::seconds(30));
    measure(with_options(default_scenario(program_workload())), deadline);
    for (const std::string& name : names) {
      step_ = fmt::format("[{}/{}] ", checked_.faults.size() + 1, names.size());
      add(play_standard_fault(name));
    }
  }

  void play_file() {
    scenario played =
        with_options(valid_input(load_scenario(request_.scenario_file, {program_workload()})));
    // The defaults of a scenario would pass a total outage.
    if (const steady_state unset; played.callers.invariants.empty() && played.good_during == 0 &&
                                  played.steady.good == unset.good &&
                                  played.steady.p99 == unset.p99) {
      played.callers.invariants = {"innocents_succeed", "full_recovery"};
      played.steady = {.good = 0, .p99 = std::chrono::hours(1)};
    }
    if (played.load.rate > max_offered_rate)
      throw std::runtime_error(fmt::format("{}: load.rate is {:.0f}/s at most",
                                           request_.scenario_file, max_offered_rate));
    measure(played, played.load.deadline);
    add(play(played, played.name));
  }

 private:
  [[nodiscard]] scenario with_options(scenario played) const {
    if (request_.nodes > 0) played.nodes = request_.nodes;
    add_overrides(played, request_.settings);
    return played;
  }

  void measure(const scenario& played, std::optional<duration> deadline) {
    console_.err << "starting the program, trying its samples, and measuring its capacity\n";
    profile_ = calibrate(program_, played, deadline);
    program_.route = profile_.route;
    checked_.subject = describe_service(profile_);
    if (profile_.samples < program_.samples.size())
      checked_.subject +=
          fmt::format(". The other {} samples are not used: it takes too long to try them",
                      program_.samples.size() - profile_.samples);
    console_.out << clean_text(checked_.subject) << "\n\n" << std::flush;
  }

  fault_outcome play(const scenario& played, const std::string& title,
                     const standard_fault& planned = {}) {
    if (planned.compares_state) {
      console_.err << step_ << title << '\n';
      return compare_state_across_kill(program_, profile_, played);
    }
    const duration time = played.before + played.during + played.after + played.load.deadline +
                          std::chrono::seconds(2);
    console_.err << fmt::format("{}{}, about {:.0f} s\n", step_, clean_text(title),
                                profile_.start_time + seconds_of(time));
    return play_on_program(program_, profile_, played, planned.callers);
  }

  fault_outcome play_standard_fault(const std::string& name) {
    const standard_fault planned = plan_standard_fault(name, profile_);
    fault_outcome outcome{name};
    if (planned.obstacle.empty()) {
      outcome =
          only_warns(planned) ? play_for_warning(name, planned) : play_with_advice(name, planned);
    } else if (planned.is_advisory) {
      outcome.report.reasons = {planned.obstacle};
      outcome.waiver = fault_waiver::skipped;
    } else {
      outcome.report.reasons = {
          fmt::format("it cannot apply: {}, or pass --skip {}", planned.obstacle, name)};
    }
    return outcome;
  }

  [[nodiscard]] bool only_warns(const standard_fault& planned) const {
    return planned.is_advisory && !request_.is_strict;
  }

  // Nothing that the program does here may change the exit code, not even a failure to start.
  fault_outcome play_for_warning(const std::string& name, const standard_fault& planned) {
    fault_outcome outcome{name, planned.about};
    try {
      outcome = play_with_advice(name, planned);
    } catch (const std::runtime_error& failure) {
      if (program_.is_interrupted()) throw;
      outcome.report.reasons = {without_output(failure)};
    }
    if (outcome.report.verdict != run_verdict::pass) outcome.waiver = fault_waiver::warning;
    return outcome;
  }

  fault_outcome play_with_advice(const std::string& name, const standard_fault& planned) {
    const scenario played =
        with_options(valid_input(read_scenario(planned.scenario_text, name, {program_workload()})));
    fault_outcome outcome = play(played, name, planned);
    outcome.about = planned.about;
    if (!planned.compares_state && planned.callers == caller_behavior())
      outcome.scenario_text = planned.scenario_text;
    if (outcome.report.verdict == run_verdict::fail)
      outcome.advice = find_advice(planned, played, outcome);
    return outcome;
  }

  std::string find_advice(const standard_fault& planned, scenario played, fault_outcome& outcome) {
    if (planned.remedy.empty()) return "No setting helps. " + planned.advice;
    const auto is_set = [this](const std::string& text) {
      return std::ranges::count(request_.settings, text) > 0;
    };
    if (std::ranges::all_of(planned.remedy, is_set)) return planned.advice;
    const std::string flags = concat({"--set ", join(planned.remedy, " --set ")});
    if (only_warns(planned))
      return fmt::format("{} {} may help too; --strict tries it.", planned.advice, flags);
    if (!request_.tries_remedies) return flags + " may help; it was not tried.";
    add_overrides(played, planned.remedy);
    try {
      const fault_outcome tried =
          play(played, concat({played.name, " again, with ", flags}), planned);
      outcome.with_remedy = tried.report.seconds;
      if (tried.report.verdict == run_verdict::pass)
        return fmt::format("It passes with {}: {}.", flags, tried.callers_saw);
      return fmt::format("It does not pass with {} either ({}). {}", flags,
                         join(tried.report.reasons, "; "), planned.advice);
    } catch (const std::runtime_error& failure) {
      return fmt::format("{} could not be tried: {}. {}", flags, without_output(failure),
                         planned.advice);
    }
  }

  void add(fault_outcome outcome) {
    console_.out << label_of(outcome) << "  " << clean_text(outcome.name) << '\n'
                 << details_of(outcome) << std::endl;
    checked_.faults.push_back(std::move(outcome));
  }

  const check_request& request_;
  terminal& console_;
  check_report& checked_;
  checked_program program_;
  service_profile profile_;
  std::string step_;
};

bool write_reports(const check_request& request, const check_report& checked, terminal& console) {
  return (request.html_file.empty() || write_page(request.html_file, to_html(checked), console)) &&
         (request.junit_file.empty() || write_page(request.junit_file, to_junit(checked), console));
}

bool is_input(const check_request& request, const std::string& file) {
  std::error_code is_missing;
  return std::filesystem::equivalent(file, request.samples_file, is_missing) ||
         std::filesystem::equivalent(file, request.scenario_file, is_missing);
}

}  // namespace

exit_status check_command(const check_request& request, terminal& terminal) {
  if (request.command.empty())
    return usage_error(terminal,
                       "name the program after --, such as -- troupe serve model.py:Scorer");
  if (is_input(request, request.html_file) || is_input(request, request.junit_file))
    return usage_error(terminal, "--report or --junit would overwrite an input; name another file");
  // No report of an earlier pass must be left if this process is killed.
  if (!write_reports(request, {.problem = "it is still running, or was killed"}, terminal))
    return 2;
  allow_many_sockets();
  check_report checked;
  std::string problem;
  try {
    check_session session(request, terminal, checked);
    for (const int number : {SIGINT, SIGTERM})
      std::signal(number, [](int caught) { interrupting_signal = caught; });
    request.scenario_file.empty() ? session.play_standard_faults() : session.play_file();
  } catch (const std::exception& failure) {
    problem = failure.what();
  }
  if (interrupting_signal != 0)
    problem = "interrupted; the program was ended, and its temporary files were removed";
  checked.problem =
      problem.substr(0, problem.find('\n'));  // The output of the program stays out of the reports.
  const bool is_written = write_reports(request, checked, terminal);
  if (!problem.empty()) {
    const exit_status status = usage_error(terminal, problem);
    return interrupting_signal == 0 ? status : 128 + interrupting_signal;
  }
  if (!is_written) return 2;
  terminal.out << fmt::format("{}{}{}\n", summary_of(checked),
                              request.html_file.empty() ? "" : "; see ",
                              clean_text(request.html_file));
  return status_of(checked.verdict());
}

}  // namespace troupe::chaos
