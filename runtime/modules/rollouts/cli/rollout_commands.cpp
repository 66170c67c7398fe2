#include "runtime/modules/rollouts/cli/rollout_commands.hpp"

#include <troupe/rollouts.hpp>
#include <troupe/support/setting_text.hpp>

#include <poll.h>

#include <algorithm>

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

json read_again(const invocation& call, const std::string& service, int pause_ms) {
  ::poll(nullptr, 0, pause_ms);
  if (const auto signal = call.poll_signal())
    throw_if({errc::cancelled, concat({"stopped by ", *signal, "; the rollout goes on"})});
  return call.ask("GET", "/v1/rollouts", {{"service", service}});
}

void print_status(const json& overview, console& io) {
  print_rollouts(overview, io);
  for (const json& service : overview.at("services")) {
    const json& rollout = service.at("rollout");
    if (!rollout.contains("copies") || rollout["copies"].at("different") == 0) continue;
    io.out << "\nWhat differs: " << io.program_name << " rollout examples "
           << text_at(service, "name") << '\n';
  }
}

bool is_over(const json& rollout) {
  const std::string phase = phase_of(rollout);
  return phase != "loading" && phase != "running" && phase != "waiting";
}

// Without a name it follows the only open rollout.
result<std::string> service_to_watch(const invocation& call) {
  if (!call.value("service").empty()) return call.value("service");
  const json overview = call.ask("GET", "/v1/rollouts");
  std::vector<std::string> open;
  for (const json& service : overview.at("services")) {
    if (!is_over(service.at("rollout"))) open.push_back(service.at("name"));
  }
  if (open.size() == 1) return open.front();
  return error{errc::bad_input,
               open.empty() ? "no rollout runs" : concat({"name one of ", join(open, ", ")})};
}

time_point end_of_watch(const invocation& call) {
  if (!call.has("--timeout")) return time_point::max();
  const duration limit = parse_duration(call.value("--timeout")).value_or(duration{0});
  if (limit <= duration{0})
    call.reject("--timeout: expected a time above 0 with its unit, such as 90s or 10m");
  return detail::deadline_after(std::chrono::steady_clock::now(), limit);
}

exit_code outcome_of(const json& rollout) {
  const bool is_promoted = phase_of(rollout) == "promoted" && rollout.at("kind") != "rollback";
  const bool has_passed = phase_of(rollout) == "ended" && rollout.value("has_passed", false);
  return is_promoted || has_passed ? exit_code::done : exit_code::some_rejected;
}

exit_code watch(invocation& call, console& io) {
  const time_point end = end_of_watch(call);
  const std::string service = value_or_throw(service_to_watch(call));
  std::string printed;
  for (int pause_ms = 0;; pause_ms = 1000) {
    const json overview = read_again(call, service, pause_ms);
    const json& rollout = rollout_in(overview);
    std::string line = headline_of(rollout);
    if (const std::string problem = problem_in(overview); !problem.empty()) line += "; " + problem;
    if (call.as_json()) line = overview.dump(-1, ' ', true);
    if (std::exchange(printed, line) != line) io.out << line << '\n' << std::flush;
    if (is_over(rollout)) return outcome_of(rollout);
    if (std::chrono::steady_clock::now() < end) continue;
    throw_if({errc::deadline_exceeded, concat({"the rollout has not ended within ",
                                               call.value("--timeout"), ", and goes on"})});
  }
}

exit_code await_local_rollback(invocation& call, json overview, console& io) {
  const std::string service = overview.at("services").at(0).at("name");
  const auto progress = [&overview]() -> std::string {
    return overview.at("services").at(0).value("local_rollback", "done");
  };
  while (progress() == "loading") overview = read_again(call, service, 100);
  call.present(overview, print_rollouts);
  if (progress() == "done") return exit_code::done;
  io.err << "the node has not rolled back yet, and goes on trying\n";
  return exit_code::some_rejected;
}

void add_orders(const command_adder& add) {
  const auto add_order = [&](const std::string& order, const char* description,
                             const char* examples, const parameter_list& more) {
    add(order, description, examples,
        joined(
            {{argument("service", "", "the name of a service or a model"), reason_option()}, more}),
        [order](invocation& call, console& io) {
          return order_rollout(call, order, call.query(), io);
        });
  };
  add_order("start", "Try a version as a canary, as a shadow or in an experiment",
            "  troupe rollout start classifier 2.0 --shadow\n"
            "  troupe rollout start pricing 2.0 --steps 10,25,50,100 --step-time 10m --approve\n"
            "  troupe rollout start pricing 2.0 --share 25\n"
            "  troupe rollout start ranking 2.0,3.0 --ab 33,33 --for 24h",
            joined({{argument("version", "", "an experiment takes several, with commas")},
                    options_of(rollouts::start_parameters())}));
  add_order("promote", "Make the version of the running rollout the active one",
            "  troupe rollout promote pricing",
            {option("version", "", "for an experiment with several")});
  add_order("abort", "End the running rollout",
            "  troupe rollout abort pricing --reason 'wrong prices'", {});
  add_order("rollback", "End the running canary, or else go back to the previous version",
            "  troupe rollout rollback classifier",
            {flag("--local", "only on this node, also while the store is down")});
  add_order("activate", "Make a version the active one, without a trial",
            "  troupe rollout activate pricing 1.0",
            {argument("version", "", "one that `status` lists")});
}

void add_rollout_command(command_table& program) {
  const command_adder add =
      program.family("rollout", "Start, promote and roll back canaries",
                     "  troupe rollout start classifier 2.0\n  troupe rollout watch classifier",
                     "`troupe help rollouts` is the guide.", remote_traits());
  add_orders(add);
  add("status", "Show versions, shares and verdicts", "  troupe rollout status",
      {option("service", "", "only this service or model")},
      showing("GET", "/v1/rollouts", print_status));
  add("watch", "Follow a rollout until it ends",
      "  troupe rollout watch pricing && echo promoted\n  troupe rollout watch pricing --timeout "
      "30m",
      {option("service", "", "needed if several rollouts run"),
       option("--timeout", "TIME", "stop following after this time; the rollout goes on")},
      watch);
  add("examples", "Show calls that a shadow has answered differently",
      "  troupe rollout examples classifier",
      {argument("service", "", "the name of a service or a model")},
      showing("GET", "/v1/rollouts/examples", print_examples));
  add("history", "Show who has changed rollouts, gates and models, and why",
      "  troupe rollout history classifier",
      {option("service", "", "only this service, model or gate"),
       option("--limit", "COUNT", "the latest 100 by default")},
      showing("GET", "/v1/rollouts/history", print_history));
  const auto print_erased = [](const json&, console& io) { io.out << "The name is erased.\n"; };
  add("forget", "Erase the name behind a pseudonym of the history",
      "  troupe rollout forget night-shift", {argument("user", "", "the name of the token")},
      showing("POST", "/v1/rollouts/forget", print_erased));
}

}  // namespace

parameter_list options_of(const std::vector<http_parameter>& parameters) {
  parameter_list all;
  for (const http_parameter& each : parameters) {
    std::string name = concat({"--", each.name});
    std::ranges::replace(name, '_', '-');
    all.push_back(each.example.empty()
                      ? flag(name, each.description)
                      : option(name, "", concat({each.description, " Such as ", each.example})));
  }
  return all;
}

exit_code order_rollout(invocation& call, const std::string& order, const http_fields& parameters,
                        console& io) {
  json overview = call.ask("POST", concat({"/v1/rollouts/", order}), parameters);
  const std::string service = overview.at("services").at(0).at("name");
  if (order == "rollback" && call.has("--local"))
    return await_local_rollback(call, std::move(overview), io);
  const bool has_waited = phase_of(rollout_in(overview)) == "loading";
  for (int round = 1; has_waited && phase_of(rollout_in(overview)) == "loading"; ++round) {
    if (const std::string problem = problem_in(overview); !problem.empty())
      throw_if({errc::unavailable, concat({"the order is stored, but ", problem})});
    if (round % 30 == 0) io.err << "the nodes are loading it\n";
    overview = read_again(call, service, 100);
  }
  call.present(overview, print_rollouts);
  return has_waited && has_failed(rollout_in(overview)) ? exit_code::some_rejected
                                                        : exit_code::done;
}

}  // namespace troupe::cli

void troupe::rollouts_commands(cli::command_table& program) {
  cli::add_rollout_command(program);
  cli::add_gate_command(program);
}
