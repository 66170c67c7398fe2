#include <troupe/jobs.hpp>
#include <troupe/node.hpp>

#include <fmt/core.h>

#include <future>

#include "actors/modules/jobs/calendar.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/exit_deadline.hpp"
#include "runtime/cli/own_node.hpp"
#include "runtime/modules/jobs/job_routes.hpp"
#include "runtime/modules/jobs/jobs_module.hpp"
#include "runtime/store/presence.hpp"

namespace troupe::jobs::commands {
namespace {

using cli::console;
using cli::exit_code;
using cli::ink;
using cli::invocation;
using cli::text_at;
using cli::value_or_throw;
using nlohmann::json;

/// `local` is a node in this process, or null if the command asks a running one.
using job_action = exit_code (*)(invocation&, node* local, console&);

cli::cell outcome_cell(const json& attempt) {
  const std::string outcome = text_at(attempt, "outcome");
  if (outcome == "running") return {outcome};
  return {outcome, outcome == "succeeded" ? ink::good : ink::bad};
}

std::string elapsed_text(const json& attempt) {
  const double elapsed_ms =
      attempt.at("ended_ms").get<double>() - attempt.at("started_ms").get<double>();
  return elapsed_ms < 0 ? "" : fmt::format("{:.2f} s", elapsed_ms / 1000);
}

void print_jobs(const json& all, console& io) {
  cli::table rows({{"job"}, {"calendar", false, true}, {"state"}, {"next"}, {"last"}});
  for (const json& job : all) {
    const std::int64_t next_ms = job.at("next_ms");
    const json& last = job.at("last");
    rows.add({{text_at(job, "name"), ink::strong},
              {text_at(job, "calendar")},
              {text_at(job, "state")},
              {next_ms == 0 ? "-" : local_time_text(next_ms, job.at("time_zone"))},
              last.is_null() ? cli::cell{"never", ink::dim} : outcome_cell(last)});
    const bool has_failed = !last.is_null() && last.at("outcome") == "failed";
    const std::string note = has_failed ? text_at(last, "detail") : text_at(job, "description");
    if (!note.empty()) rows.note(note, 1);
  }
  print_table(io, rows);
}

void print_history(const json& all, console& io) {
  cli::table rows({{"scheduled (UTC)"},
                   {"started"},
                   {"try", true},
                   {"outcome"},
                   {"time", true},
                   {"node", false, true}});
  for (const json& attempt : all) {
    rows.add({{cli::time_text(attempt.at("scheduled_ms"))},
              {cli::time_text(attempt.at("started_ms"))},
              {std::to_string(attempt.at("attempt").get<int>())},
              outcome_cell(attempt),
              {elapsed_text(attempt)},
              {text_at(attempt, "node")}});
    if (const std::string detail = text_at(attempt, "detail"); !detail.empty())
      rows.note(detail, 1);
  }
  print_table(io, rows, "It has not run yet.");
}

exit_code list_jobs(invocation& call, node* local, console& /*io*/) {
  return call.present(local != nullptr
                          ? value_or_throw<json>(list_json(local->find_module<jobs_handle>()))
                          : call.ask("GET", "/v1/jobs"),
                      print_jobs);
}

exit_code show_history(invocation& call, node* local, console& /*io*/) {
  return call.present(local != nullptr ? value_or_throw<json>(history_json(
                                             local->find_module<jobs_handle>(), call.value("name")))
                                       : call.ask("GET", "/v1/jobs/history", call.query()),
                      print_history);
}

// Returns whether a signal has ended the wait.
bool wait_while(const std::function<bool()>& is_running, console& io) {
  int polls = 0;  // five in a second
  const auto poll = [&] {
    if (++polls % 50 == 0) io.err << "still running after " << polls / 5 << " s\n" << std::flush;
    return is_running();
  };
  return io.wait_for_signal(poll).has_value();
}

json current_row(const invocation& call, const json& number) {
  for (const json& attempt : call.ask("GET", "/v1/jobs/history", call.query())) {
    if (attempt.at("number") == number) return attempt;
  }
  throw cli::command_failure({errc::unavailable, "the attempt is no longer in the history"});
}

result<json> run_on_node(const invocation& call, console& io) {
  json attempt = call.ask("POST", "/v1/jobs/run", call.query());
  const auto is_running = [&] {
    attempt = current_row(call, attempt.at("number"));
    return attempt.at("outcome") == "running";
  };
  if (wait_while(is_running, io))
    return error{errc::cancelled, "the job goes on in the node; `jobs history` will show its end"};
  return attempt;
}

result<json> run_locally(const std::string& name, node& local, const options& settings,
                         console& io) {
  auto attempt =
      std::async(std::launch::async, [&] { return local.find_module<jobs_handle>().run(name); });
  const auto is_running = [&] {
    return attempt.wait_for(duration{0}) != std::future_status::ready;
  };
  if (!wait_while(is_running, io)) return attempt_json(attempt.get());
  const cli::exit_deadline deadline(
      settings.node.drain_time + settings.node.stop_time,
      "the job has not stopped in time; the command ends without it\n");
  // The modules must outlive the task, so the node stops only after it.
  ask_jobs_to_stop(local.find_module<jobs_handle>());
  attempt.wait();
  return error{errc::cancelled, "interrupted; `jobs history` shows how the job has ended"};
}

exit_code run_job(invocation& call, node* local, console& io) {
  const std::string name = call.value("name");
  const json attempt = value_or_throw(
      local != nullptr ? run_locally(name, *local, call.settings(), io) : run_on_node(call, io));
  call.present(attempt, [&](const json& row, console&) {
    const std::string detail = text_at(row, "detail");
    io.out << fmt::format("{} {} after {}{}{}\n", clean_text(name), text_at(row, "outcome"),
                          elapsed_text(row), detail.empty() ? "" : ": ", detail);
  });
  return attempt.at("outcome") == "succeeded" ? exit_code::done : exit_code::some_rejected;
}

// The node at the usual port may have another store than the one that the user has named.
bool asks_node(const invocation& call, const loaded_options& settings) {
  return call.has("--node") ||
         (cli::has_default(settings, "store.file") &&
          cli::has_default(settings, "store.postgresql") &&
          store::check_absence(durable_store(settings.values.store).settings()) &&
          cli::holder_of_port(call.node_url()) == cli::port_holder::own_node);
}

exit_code execute(job_action action, invocation& call, console& io) try {
  loaded_options loaded = call.load_settings();
  options& settings = loaded.values;
  if (asks_node(call, loaded)) return action(call, nullptr, io);
  settings.of<job_settings>().enabled = false;
  settings.of<job_settings>().is_command = true;
  settings.node.name = "command";
  settings.http.enabled = false;
  settings.cluster = {};
  settings.cache.save_to.clear();
  settings.cache.warm_from.clear();
  settings.log.level = "off";
  node local(settings, modules_for_jobs(io.modules));
  return action(call, &local, io);
} catch (const cli::command_failure&) {
  throw;
} catch (const std::runtime_error& failure) {
  throw cli::command_failure({errc::bad_config, failure.what()});
} catch (const std::invalid_argument& failure) {
  throw cli::command_failure({errc::bad_config, failure.what()});
}

}  // namespace
}  // namespace troupe::jobs::commands

void troupe::jobs_commands(cli::command_table& program) {
  namespace commands = jobs::commands;
  cli::command_traits traits = cli::remote_traits();
  traits.reads_settings = true;
  const cli::command_adder add = program.family(
      "jobs", "Jobs on a calendar", "  troupe jobs list\n  troupe jobs run store-check",
      "They ask the node of --node, or your node on port 8080 if it has the default store. "
      "Otherwise\n"
      "they work on the store of the configuration, and a job runs in the command's process.",
      traits);
  const cli::parameter job = cli::argument("name", "", "the job");
  add("list", "Show each job with its next and its last run",
      "  troupe jobs list\n  troupe jobs list --config troupe.yaml --json", {},
      std::bind_front(commands::execute, commands::list_jobs));
  add("run", "Run a job once, now, and wait for its end",
      "  troupe jobs run store-check\n  troupe jobs run report --node http://127.0.0.1:9000", {job},
      std::bind_front(commands::execute, commands::run_job));
  add("history", "Show the attempts of a job", "  troupe jobs history store-check", {job},
      std::bind_front(commands::execute, commands::show_history));
}
