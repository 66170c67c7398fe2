#include <troupe/jobs.hpp>
#include <troupe/node.hpp>
#include <troupe/support/clean_text.hpp>

#include <fmt/core.h>
#include <CLI/CLI.hpp>

#include <future>

#include "actors/jobs/calendar.hpp"
#include "runtime/cli/exit_deadline.hpp"
#include "runtime/cli/own_node.hpp"
#include "runtime/cli/remote_command.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/drivers/store/presence.hpp"
#include "runtime/modules/jobs/job_routes.hpp"
#include "runtime/modules/jobs/jobs_module.hpp"

namespace troupe::jobs::commands {
namespace {

using cli::console;
using cli::exit_code;
using cli::ink;
using cli::remote_command;
using nlohmann::json;

/// `local` is a node in this process, or null if the command asks a running one.
using job_action = result<exit_code> (*)(remote_command&, node* local, const options&, console&);

std::string text_in(const json& object, const char* key) {
  return clean_text(object.at(key).get<std::string>());
}

cli::cell outcome_cell(const json& attempt) {
  const std::string outcome = text_in(attempt, "outcome");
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
    rows.add({{text_in(job, "name"), ink::strong},
              {text_in(job, "calendar")},
              {text_in(job, "state")},
              {next_ms == 0 ? "-" : local_time_text(next_ms, job.at("time_zone"))},
              last.is_null() ? cli::cell{"never", ink::dim} : outcome_cell(last)});
    const bool has_failed = !last.is_null() && last.at("outcome") == "failed";
    const std::string note = has_failed ? text_in(last, "detail") : text_in(job, "description");
    if (!note.empty()) rows.note(note, 1);
  }
  io.out << rows.text(style_for(io, "auto"), 0);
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
              {text_in(attempt, "node")}});
    if (const std::string detail = text_in(attempt, "detail"); !detail.empty())
      rows.note(detail, 1);
  }
  io.out << (all.empty() ? "It has not run yet.\n" : rows.text(style_for(io, "auto"), 0));
}

result<exit_code> list_jobs(remote_command& command, node* local, const options&, console&) {
  return command.show(local != nullptr ? list_json(local->find_module<jobs_handle>())
                                       : command.call("GET", "/v1/jobs", {}),
                      print_jobs);
}

result<exit_code> show_history(remote_command& command, node* local, const options&, console&) {
  return command.show(local != nullptr
                          ? history_json(local->find_module<jobs_handle>(), command.value("name"))
                          : command.call("GET", "/v1/jobs/history", command.values()),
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

result<json> current_row(remote_command& command, const json& number) {
  const result<json> all = command.call("GET", "/v1/jobs/history", command.values());
  if (!all) return all.error();
  for (const json& attempt : *all) {
    if (attempt.at("number") == number) return attempt;
  }
  return error{errc::unavailable, "the attempt is no longer in the history"};
}

result<json> run_on_node(remote_command& command, console& io) {
  result<json> attempt = command.call("POST", "/v1/jobs/run", command.values());
  const auto is_running = [&] {
    attempt = current_row(command, attempt->at("number"));
    return attempt && attempt->at("outcome") == "running";
  };
  if (attempt && wait_while(is_running, io))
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

result<exit_code> run_job(remote_command& command, node* local, const options& settings,
                          console& io) {
  const std::string name = command.value("name");
  const result<json> attempt =
      local != nullptr ? run_locally(name, *local, settings, io) : run_on_node(command, io);
  result<exit_code> shown = command.show(attempt, [&](const json& row, console&) {
    const std::string detail = text_in(row, "detail");
    io.out << fmt::format("{} {} after {}{}{}\n", clean_text(name), text_in(row, "outcome"),
                          elapsed_text(row), detail.empty() ? "" : ": ", detail);
  });
  if (shown && attempt->at("outcome") != "succeeded") return exit_code::some_rejected;
  return shown;
}

// The node at the usual port may have another store than the one that the user has named.
bool asks_node(const remote_command& command, const loaded_options& settings) {
  const CLI::Option& url = *command.app().get_option("--node");
  return url.count() > 0 ||
         (cli::has_default(settings, "store.file") &&
          cli::has_default(settings, "store.postgresql") &&
          store::check_absence(durable_store(settings.values.store).settings()) &&
          cli::holder_of_port(url.get_default_str()) == cli::port_holder::own_node);
}

result<exit_code> execute(job_action action, const cli::settings_request& request,
                          remote_command& command, console& io) try {
  result<loaded_options> loaded = load_settings(request, io);
  if (!loaded) return loaded.error();
  options& settings = loaded->values;
  if (asks_node(command, *loaded)) return action(command, nullptr, settings, io);
  settings.of<job_settings>().enabled = false;
  settings.of<job_settings>().is_command = true;
  settings.node.name = "command";
  settings.http.enabled = false;
  settings.cluster = {};
  settings.cache.save_to.clear();
  settings.cache.warm_from.clear();
  settings.log.level = "off";
  node local(settings, modules_for_jobs(io.modules));
  return action(command, &local, settings, io);
} catch (const std::runtime_error& failure) {
  return error{errc::bad_config, failure.what()};
} catch (const std::invalid_argument& failure) {
  return error{errc::bad_config, failure.what()};
}

}  // namespace
}  // namespace troupe::jobs::commands

void troupe::jobs_commands(cli::command_table& program) {
  namespace commands = jobs::commands;
  CLI::App& parent = *program.program.add_subcommand("jobs", "Jobs on a calendar");
  parent.require_subcommand(1);
  parent.footer(
      "Examples:\n  troupe jobs list\n  troupe jobs run store-check\n\n"
      "They ask the node of --node, or your node on port 8080 if it has the default store. "
      "Otherwise\n"
      "they work on the store of the configuration, and a job runs in the command's process.");
  const auto request = std::make_shared<cli::settings_request>();
  const auto add = [&](const char* name, const char* description, const char* examples,
                       commands::job_action action) -> cli::remote_command& {
    cli::remote_command& command =
        cli::remote_command::add(parent, program.chosen, name, description, examples,
                                 [request, action](cli::remote_command& call, cli::console& io) {
                                   return commands::execute(action, *request, call, io);
                                 });
    add_settings_options(command.app(), *request);
    return command;
  };
  add("list", "Show each job with its next and its last run",
      "  troupe jobs list\n  troupe jobs list --config troupe.yaml --json", commands::list_jobs);
  add("run", "Run a job once, now, and wait for its end",
      "  troupe jobs run store-check\n  troupe jobs run report --node http://127.0.0.1:9000",
      commands::run_job)
      .parameter("name", "the job")
      .required();
  add("history", "Show the attempts of a job", "  troupe jobs history store-check",
      commands::show_history)
      .parameter("name", "the job")
      .required();
}
