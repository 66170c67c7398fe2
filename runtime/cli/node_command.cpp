#include <ostream>
#include <stdexcept>

#include <troupe/node.hpp>
#include <troupe/support/clean_text.hpp>
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/exit_deadline.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/cli/service_manager.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::cli {
namespace {

constexpr const char* node_help =
    "Runs until SIGTERM or SIGINT, then answers what it has accepted and ends. SIGHUP reloads the\n"
    "configuration and reopens the log. `troupe open` shows the node in a browser.\n\n"
    "Exit codes: 0 stopped by a signal or has left its cluster, 1 gave up after too many\n"
    "failures, 2 usage or configuration.";

// Only the user or the service manager can start the node again: nothing inside this process can.
exit_code report_node_failure(const std::string& name, console& io) {
  print_error(io, "node " + name +
                      ": its tree of actors has given up after too many failures, or too many "
                      "threads hang; the log says which. "
                      "Start it again");
  return exit_code::some_rejected;
}

using extension_list = std::vector<node_extension>;

result<loaded_options> load_for_node(const settings_request& request,
                                     const extension_list& extensions, const console& io) {
  auto loaded = load_settings(request, io);
  if (!loaded) return loaded.error();
  make_server(loaded->values, io);
  if (has_default(*loaded, "node.scheduler_threads")) loaded->values.node.scheduler_threads = 0;
  for (const auto& extension : extensions) {
    if (extension.adjust) extension.adjust(*loaded, io);
  }
  return loaded;
}

// Returns the name of the node.
std::string announce(const node& running, const options& settings, const extension_list& extensions,
                     console& io) {
  auto name = settings.node.name;
  std::string greetings;
  for (const auto& extension : extensions) {
    if (extension.name) name = extension.name(running);
    if (extension.greeting) greetings += extension.greeting(running, settings, io);
  }
  io.out << io.program_name << " node " << clean_text(name) << " listens on "
         << url_of(settings.http, running.http_port()) << '\n'
         << greetings << std::flush;
  return name;
}

std::optional<result<std::string>> reason_to_stop(const node& running,
                                                  const extension_list& extensions) {
  for (const auto& extension : extensions) {
    if (!extension.reason_to_stop) continue;
    if (auto reason = extension.reason_to_stop(running)) return reason;
  }
  return std::nullopt;
}

exit_code serve(const extension_list& extensions, invocation& call, console& io) {
  call.fail_with(exit_code::usage);
  const settings_request request = call.requested_settings();
  io.become_server();
  const auto settings = load_for_node(request, extensions, io);
  if (!settings) throw std::runtime_error(settings.error().text);
  std::optional<exit_deadline> deadline;  // It also covers the destructor of the node.
  node running(settings->values, io.modules);
  const auto name = announce(running, settings->values, extensions, io);
  const service_manager manager(io);
  const auto is_live = [&] {
    if (manager.is_present()) manager.report(detail::core_of(running).check_readiness());
    return running.live() && !reason_to_stop(running, extensions);
  };
  auto signal = io.wait_for_signal(is_live);
  for (; signal == "SIGHUP"; signal = io.wait_for_signal(is_live)) {
    // The node logs what has changed, or why nothing has.
    const auto wanted = load_for_node(request, extensions, io);
    static_cast<void>(wanted ? running.reload(wanted->values)
                             : detail::core_of(running).reload(wanted.error()));
  }
  manager.report_stop();
  const auto reason = signal ? result<std::string>(*signal) : reason_to_stop(running, extensions);
  deadline.emplace(
      settings->values.node.drain_time + settings->values.node.stop_time + std::chrono::seconds(5),
      io.program_name +
          ": a handler has not ended within node.drain_time and node.stop_time; the "
          "node exits without it\n");
  if (!reason) return report_node_failure(name, io);
  if (!*reason) throw std::runtime_error(reason->error().text);
  io.out << "stopping on " << **reason << '\n' << std::flush;
  running.stop();
  return exit_code::done;
}

}  // namespace

void add_node_command(command_table& program) {
  std::string examples = "  troupe node\n  troupe node --set http.port=0 --set log.format=json\n";
  parameter_list parameters;
  for (const auto& extension : program.node_extensions) {
    examples += extension.examples;
    parameters = joined({parameters, extension.options});
  }
  if (program.definition.topics.contains("operations.md"))
    examples += "  troupe help operations      says how to run it as a service\n";
  examples.pop_back();
  program.add({.notes = node_help, .formats = {}, .reads_settings = true}, "node",
              "Serve the modules, metrics and health over HTTP", examples, parameters,
              std::bind_front(serve, program.node_extensions));
}

}  // namespace troupe::cli
