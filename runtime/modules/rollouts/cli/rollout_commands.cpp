#include "runtime/modules/rollouts/cli/rollout_commands.hpp"

#include <troupe/rollouts.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <poll.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <ostream>

#include "runtime/modules/rollouts/order_parameters.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

// Null if the service has never had one.
const json& rollout_in(const json& overview) { return overview.at("services").at(0).at("rollout"); }

std::string phase_of(const json& rollout) {
  return rollout.is_null() ? "none" : rollout.at("phase");
}

// Why the node is behind the store; empty if it is not.
std::string problem_in(const json& overview) { return clean_text(overview.value("problem", "")); }

bool has_failed(const json& rollout) {
  return phase_of(rollout) == "rolled_back" || phase_of(rollout) == "held";
}

result<json> read_again(remote_command& command, const std::string& service, int pause_ms,
                        console& io) {
  ::poll(nullptr, 0, pause_ms);
  if (const auto signal = io.poll_signal())
    return error{errc::cancelled, concat({"stopped by ", *signal, "; the rollout goes on"})};
  return command.call("GET", "/v1/rollouts", {{"service", service}});
}

result<exit_code> show_status(remote_command& command, console& io) {
  const result<json> overview = command.call("GET", "/v1/rollouts", command.values());
  result<exit_code> shown = command.show(overview, print_rollouts);
  if (!shown || command.as_json()) return shown;
  for (const json& service : overview->at("services")) {
    const json& rollout = service.at("rollout");
    if (!rollout.contains("copies") || rollout["copies"].at("different") == 0) continue;
    io.out << "\nWhat differs: " << io.program_name << " rollout examples "
           << clean_text(service.at("name").get<std::string>()) << '\n';
  }
  return shown;
}

bool is_over(const json& rollout) {
  const std::string phase = phase_of(rollout);
  return phase != "loading" && phase != "running" && phase != "waiting";
}

// Without a name it follows the only open rollout.
result<std::string> service_to_watch(remote_command& command) {
  if (!command.value("service").empty()) return command.value("service");
  const result<json> overview = command.call("GET", "/v1/rollouts", {});
  if (!overview) return overview.error();
  std::vector<std::string> open;
  for (const json& service : overview->at("services")) {
    if (!is_over(service.at("rollout"))) open.push_back(service.at("name"));
  }
  if (open.size() == 1) return open.front();
  return error{errc::bad_input,
               open.empty() ? "no rollout runs" : concat({"name one of ", join(open, ", ")})};
}

result<exit_code> watch(remote_command& command, console& io) {
  const result<std::string> service = service_to_watch(command);
  if (!service) return service.error();
  std::string printed;
  for (int pause_ms = 0;; pause_ms = 1000) {
    const result<json> overview = read_again(command, *service, pause_ms, io);
    if (!overview) return overview.error();
    const json& rollout = rollout_in(*overview);
    std::string line = headline_of(rollout);
    if (const std::string problem = problem_in(*overview); !problem.empty()) line += "; " + problem;
    if (command.as_json()) line = overview->dump(-1, ' ', true);
    if (std::exchange(printed, line) != line) io.out << line << '\n' << std::flush;
    if (!is_over(rollout)) continue;
    const bool is_promoted = phase_of(rollout) == "promoted" && rollout.at("kind") != "rollback";
    return is_promoted ? exit_code::done : exit_code::some_rejected;
  }
}

void add_start_options(remote_command& start) {
  start.parameter("version", "an experiment takes several, with commas").required();
  add_options(start, rollouts::start_parameters());
}

void add_orders(CLI::App& parent, chosen_command& chosen) {
  const auto add = [&](const std::string& order, const char* description,
                       const char* examples) -> remote_command& {
    remote_command& command = remote_command::add(
        parent, chosen, order, description, examples, [order](remote_command& call, console& io) {
          return order_rollout(call, order, call.values(), io);
        });
    command.parameter("service", "the name of a service or a model").required();
    return command.with_reason();
  };
  add_start_options(
      add("start", "Try a version as a canary, as a shadow or in an experiment",
          "  troupe rollout start classifier 2.0 --shadow\n"
          "  troupe rollout start pricing 2.0 --steps 10,25,50,100 --step-time 10m --approve\n"
          "  troupe rollout start pricing 2.0 --share 25\n"
          "  troupe rollout start ranking 2.0,3.0 --ab 33,33 --for 24h"));
  add("promote", "Make the version of the running rollout the active one",
      "  troupe rollout promote pricing")
      .parameter("version", "for an experiment with several");
  add("abort", "End the running rollout", "  troupe rollout abort pricing --reason 'wrong prices'");
  add("rollback", "End the running canary, or else go back to the previous version",
      "  troupe rollout rollback classifier");
  add("activate", "Make a version the active one, without a trial",
      "  troupe rollout activate pricing 1.0")
      .parameter("version", "one that `status` lists")
      .required();
}

remote_command::action showing(const char* method, const char* path,
                               void (*print)(const json&, console&)) {
  return [=](remote_command& call, console&) {
    return call.show(call.call(method, path, call.values()), print);
  };
}

void add_rollout_command(command_table& commands) {
  CLI::App& parent =
      *commands.program.add_subcommand("rollout", "Try, promote and take back versions");
  parent.require_subcommand(1);
  parent.footer(
      "Example:\n  troupe rollout start classifier 2.0\n  troupe rollout watch classifier\n\n"
      "`troupe help rollouts` is the guide.");
  add_orders(parent, commands.chosen);
  const auto add = [&](const char* name, const char* description, const char* examples,
                       remote_command::action run) -> remote_command& {
    return remote_command::add(parent, commands.chosen, name, description, examples,
                               std::move(run));
  };
  add("status", "Show versions, shares and verdicts", "  troupe rollout status", show_status)
      .parameter("service", "only this service or model");
  add("watch", "Follow a rollout until it ends", "  troupe rollout watch pricing && echo promoted",
      watch)
      .parameter("service", "needed if several rollouts run");
  add("examples", "Show calls that a shadow has answered differently",
      "  troupe rollout examples classifier",
      showing("GET", "/v1/rollouts/examples", print_examples))
      .parameter("service", "the name of a service or a model")
      .required();
  remote_command& history = add(
      "history", "Show who has changed rollouts, gates and models, and why",
      "  troupe rollout history classifier", showing("GET", "/v1/rollouts/history", print_history));
  history.parameter("service", "only this service, model or gate");
  history.parameter("--limit", "the latest 100 by default").type_name("COUNT");
  const auto print_erased = [](const json&, console& io) { io.out << "The name is erased.\n"; };
  add("forget", "Erase the name behind a pseudonym of the history",
      "  troupe rollout forget night-shift", showing("POST", "/v1/rollouts/forget", print_erased))
      .parameter("user", "the name of the token")
      .required();
}

}  // namespace

void add_options(remote_command& command, const std::vector<http_parameter>& parameters) {
  for (const http_parameter& parameter : parameters) {
    std::string option = concat({"--", parameter.name});
    std::ranges::replace(option, '_', '-');
    if (parameter.example.empty()) {
      command.flag(option, parameter.description);
    } else {
      command.parameter(option, concat({parameter.description, " Such as ", parameter.example}));
    }
  }
}

result<exit_code> order_rollout(remote_command& command, const std::string& order,
                                const http_fields& parameters, console& io) {
  result<json> overview = command.call("POST", concat({"/v1/rollouts/", order}), parameters);
  if (!overview) return overview.error();
  const std::string service = overview->at("services").at(0).at("name");
  const bool has_waited = phase_of(rollout_in(*overview)) == "loading";
  for (int round = 1; overview && phase_of(rollout_in(*overview)) == "loading"; ++round) {
    if (const std::string problem = problem_in(*overview); !problem.empty())
      return error{errc::unavailable, concat({"the order is stored, but ", problem})};
    if (round % 30 == 0) io.err << "the nodes are loading it\n";
    overview = read_again(command, service, 100, io);
  }
  result<exit_code> shown = command.show(overview, print_rollouts);
  return shown && has_waited && has_failed(rollout_in(*overview)) ? exit_code::some_rejected
                                                                  : shown;
}

}  // namespace troupe::cli

void troupe::rollouts_commands(cli::command_table& program) {
  cli::add_rollout_command(program);
  cli::add_gate_command(program);
}
