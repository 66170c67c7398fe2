#include <CLI/CLI.hpp>
#include <ostream>
#include <stdexcept>

#include <troupe/discovery.hpp>
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::cli {
namespace {

constexpr const char* node_examples =
    "Examples:\n"
    "  troupe node\n"
    "  troupe node --cluster 127.0.0.1:7000      and then      troupe node --join 127.0.0.1:7000\n"
    "  troupe node --set http.port=0 --set log.format=json\n"
    "  troupe node --warm-from answers.cache --set cache.save_to=answers.cache\n"
    "  troupe node --warm-from http://127.0.0.1:9000\n"
    "  curl --data-binary @capture.pcap -H 'Content-Type: application/vnd.tcpdump.pcap' \\\n"
    "       'http://127.0.0.1:8080/v1/discover?mode=fast&deadline_ms=500'\n"
    "  curl -X POST --oauth2-bearer \"$(cat ~/.local/state/troupe/token)\" \\\n"
    "       'http://127.0.0.1:8080/v1/breakers/order?dependency=grammar&order=reset'\n\n"
    "Runs until SIGTERM or SIGINT, then answers what it has accepted and ends. SIGHUP reloads the\n"
    "configuration and reopens the log. `troupe open` shows the node in a browser, and\n"
    "`troupe help operations` says how to run it as a service.\n\n"
    "Exit codes: 0 stopped by a signal or has left its cluster, 1 gave up after too many\n"
    "failures, 2 usage or configuration.";

// Only the user or the service manager can start the node again: nothing inside this process can.
exit_code report_node_failure(const std::string& name, console& io) {
  print_error(io,
              "node " + name +
                  ": its tree of actors has given up after too many failures; the log says which. "
                  "Start it again");
  return exit_code::some_rejected;
}

exit_code serve(const settings_request& request, console& io) {
  io.become_server();
  const auto loaded = load_node_settings(request, io);
  if (!loaded) {
    print_error(io, loaded.error().text);
    return exit_code::usage;
  }
  const auto& settings = *loaded;
  try {
    discovery_node running(settings);
    const auto view = running.view();
    io.out << "troupe node " << view.self << " listens on "
           << url_of(settings.http, running.http_port()) << '\n';
    if (!view.address.empty()) {
      io.out << "other nodes join it with: troupe node --join " << view.address
             << (settings.cluster.ca_file.empty() ? "\n"
                                                  : " --config FILE_WITH_THEIR_CERTIFICATE\n");
    }
    io.out << std::flush;
    const auto is_live = [&running] {
      return running.live() && running.view().state != member_state::left;
    };
    auto signal = io.wait_for_signal(is_live);
    for (; signal == "SIGHUP"; signal = io.wait_for_signal(is_live)) {
      // The node logs what has changed, or why nothing has.
      static_cast<void>(detail::core_of(running).reload(load_node_settings(request, io)));
    }
    if (!signal && running.view().state != member_state::left)
      return report_node_failure(view.self, io);
    if (!signal && !running.view().draining)
      throw std::runtime_error("an older node of the cluster is named " + view.self +
                               "; set node.name");
    io.out << "stopping on " << signal.value_or("the order to leave the cluster") << '\n'
           << std::flush;
    running.stop();
  } catch (const std::runtime_error& error) {
    print_error(io, error.what());
    return exit_code::usage;
  }
  return exit_code::done;
}

}  // namespace

void add_node_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<settings_request>();
  auto& command = *program.add_subcommand("node", "Serve discovery, metrics and health over HTTP");
  command.footer(node_examples);
  add_settings_options(command, *request);
  const auto add_shortcut = [&](const char* option, const std::string& key, const char* type,
                                const char* description) {
    const auto set = [request, key](const std::string& value) {
      request->overrides.push_back(key + "=" + value);
    };
    command.add_option_function<std::string>(option, set, description)->type_name(type);
  };
  add_shortcut("--warm-from", "cache.warm_from", "FILE|URL",
               "Begin with saved answers, or with those of a running node");
  add_shortcut("--cluster", "cluster.listen", "ADDRESS:PORT", "Listen here for other nodes");
  add_shortcut("--join", "cluster.join", "HOST:PORT,...",
               "Join these nodes; without --cluster, both ports are any free ones");
  command.callback(
      [request, &chosen] { chosen = [request](console& io) { return serve(*request, io); }; });
}

}  // namespace troupe::cli
