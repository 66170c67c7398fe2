#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/support/json_limits.hpp>

#include <poll.h>

#include <troupe/support/clean_lines.hpp>
#include "actors/cluster/membership/member_table.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cluster/cli/pending_commands.hpp"
#include "runtime/cluster/cli/quarantine_command.hpp"
#include "runtime/cluster/transport/certificates.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::cli {
namespace {

void print_members(const nlohmann::json& view, console& io) {
  table members(
      {{"member"}, {"state"}, {"address"}, {"version"}, {"load", true}, {"services", false, true}});
  for (const auto& member : view.at("members")) {
    const std::string state = member.at("state");
    const auto tone = state == "up" ? ink::good : state == "down" ? ink::bad : ink::doubtful;
    members.add(
        {{member.at("name"), member.at("name") == view.at("self") ? ink::strong : ink::plain},
         {member.at("draining") ? state + ", draining" : state, tone},
         {member.at("address")},
         {member.at("version")},
         {member.at("load").dump()},
         {join(member.at("services").get<std::vector<std::string>>(), ", ")}});
  }
  io.out << "The cluster as " << clean_text(view.value("self", "")) << " sees it:\n\n"
         << members.text(style_for(io, "auto"), 2);
  if (view.value("address", "").empty())
    io.out << "\nThis node was started without --cluster and --join, so it stays alone.\n";
  if (const auto problem = view.value("problem", ""); !problem.empty())
    io.out << '\n' << clean_text(problem) << '\n';
  const auto is_suspect = [](const nlohmann::json& member) {
    return member.at("state") == "suspect";
  };
  if (std::any_of(view.at("members").begin(), view.at("members").end(), is_suspect))
    io.out << "If the suspects are lost for good, use `troupe cluster remove NAME`.\n";
}

void print_drained(const nlohmann::json& view, console& io) {
  const auto& members = view.at("members");
  const bool has_successor =
      std::any_of(members.begin(), members.end(), [](const nlohmann::json& member) {
        return member.at("state") == "up" && !member.at("draining");
      });
  io.out << clean_text(view.value("self", ""))
         << (has_successor ? " is drained.\n"
                           : " drains, but keeps its work, because no other member can take it.\n")
         << "The same command with `resume` in place of `drain` ends that.\n";
}

std::string within_limits(result<std::string> response) {
  std::string page = value_or_throw(std::move(response));
  throw_if(check_json_limits(page));
  return page;
}

exit_code wait_for_drain(invocation& call, console& io) {
  constexpr int pause_ms = 100;
  for (int waited_ms = 0; waited_ms < 60'000 && !io.poll_signal(); waited_ms += pause_ms) {
    const auto view = nlohmann::json::parse(within_limits(call.get("/v1/cluster")));
    if (view.at("drained")) return call.present(view, print_drained);
    if (waited_ms % 2000 == 1000)
      io.err << view.at("keys") << " keys and " << view.at("open_calls") << " calls are left\n";
    ::poll(nullptr, 0, pause_ms);
  }
  print_error(io,
              "the node is not drained yet, and goes on; `troupe cluster status` shows whether "
              "others can take its work");
  return exit_code::too_late;
}

// `order` is "status", or the last part of the path of an order.
exit_code call_node(const std::string& order, invocation& call, console& io) {
  static_cast<void>(value_or_throw(call.token()));  // a failure of usage
  call.fail_with(exit_code::bad_input);
  std::string page = within_limits(call.get("/v1/cluster"));
  if (order != "status") {
    if (nlohmann::json::parse(page).value("address", "").empty())
      throw std::runtime_error(
          "the node is in no cluster: it was started without --cluster and --join");
    page = within_limits(call.post("/v1/cluster/" + order, call.query()));
  }
  if (order == "drain") return wait_for_drain(call, io);
  const auto view = nlohmann::json::parse(page);
  if (call.as_json()) {
    io.out << clean_lines(page);
  } else if (order == "leave") {
    io.out << clean_text(view.value("self", "")) << " hands over its work and leaves.\n";
  } else {
    print_members(view, io);
  }
  return order == "status" && !view.value("problem", "").empty() ? exit_code::some_rejected
                                                                 : exit_code::done;
}

void print_key_page(const nlohmann::json& page, console& io) {
  for (const auto& key : page.at("keys")) io.out << clean_text(key.get<std::string>()) << '\n';
  if (page.at("keys").empty()) io.err << "This page has no keys.\n";
  if (!page.at("next").is_null()) io.err << "There may be more: pass the last key as --after.\n";
}

exit_code show_key_page(invocation& call, console& /*io*/) {
  static_cast<void>(value_or_throw(call.token()));  // a failure of usage
  call.fail_with(exit_code::bad_input);
  return call.present(call.ask("GET", "/v1/cluster/keys/list", call.query()), print_key_page);
}

exit_code acknowledge(invocation& call, console& /*io*/) {
  static_cast<void>(value_or_throw(call.token()));  // a failure of usage
  call.fail_with(exit_code::bad_input);
  return call.present(call.ask("POST", "/v1/cluster/acknowledge", call.query()),
                      [](const nlohmann::json& page, console& io) {
                        if (!page.contains("period")) {
                          io.out << "No loss is reported.\n";
                          return;
                        }
                        io.out << "The loss " << clean_text(page.value("period", ""))
                               << " is no longer reported. The audit log keeps it.\n";
                      });
}

error write_pair(const std::string& stem, const result<cluster::key_pair>& pair) {
  if (!pair) return pair.error();
  auto problem = write_whole_file(stem + ".key", pair->key, 0600);
  return problem ? problem : write_whole_file(stem + ".pem", pair->certificate, 0644);
}

// An existing file stays, because the user may have added to it.
error write_overlay(const std::string& name, const std::string& stem,
                    const std::string& authority) {
  std::error_code unreadable;
  if (std::filesystem::exists(stem + ".yaml", unreadable)) return {};
  const auto line = [](const char* key, const std::string& value) {
    return concat({"  ", key, ": ", nlohmann::json(value).dump(), "\n"});
  };
  return write_whole_file(
      stem + ".yaml",
      concat({"node:\n", line("name", name), "cluster:\n", line("certificate_file", stem + ".pem"),
              line("key_file", stem + ".key"), line("ca_file", authority + ".pem")}),
      0644);
}

exit_code write_certificates(invocation& call, console& /*io*/) {
  call.fail_with(exit_code::usage);
  if (std::ranges::count(call.values("names"), "ca") > 0)
    throw std::runtime_error("'ca' is the name of the authority's files; choose another");
  const std::string target = call.value("--to");
  const int days = call.number<int>("--days");
  std::error_code failure;
  std::filesystem::create_directories(target, failure);
  if (failure) throw_if(write_error(target, failure.message()));
  const auto folder = std::filesystem::canonical(target, failure);
  const std::string authority = folder / "ca";
  if (!std::filesystem::exists(authority + ".pem", failure) &&
      !std::filesystem::exists(authority + ".key", failure)) {
    throw_if(write_pair(authority, cluster::make_authority()));
    call.text() << clean_text(target)
                << "/ca.key admits any node to the cluster. Keep it away from the nodes.\n";
  }
  const cluster::key_pair signer{value_or_throw(http::read_small_file(authority + ".pem", "--to")),
                                 value_or_throw(http::read_small_file(authority + ".key", "--to"))};
  for (const auto& name : call.values("names")) {
    const std::string stem = folder / name;
    throw_if(write_pair(stem, cluster::issue_certificate(signer, name, std::chrono::days(days),
                                                         call.values("--also"))));
    throw_if(write_overlay(name, stem, authority));
    call.text() << name << ": valid for " << days << " days; use it with --config "
                << clean_text(target) << '/' << name << ".yaml\n";
    call.facts()["nodes"].push_back({{"name", name}, {"days", days}, {"config", stem + ".yaml"}});
  }
  return exit_code::done;
}

std::string check_member_name(const std::string& name) {
  return cluster::is_member_name(name) ? "" : "the name of a node has letters, digits and -_.:";
}

void add_cluster_command(command_table& program) {
  const command_adder add = program.family(
      "cluster", "Show and change the members of a cluster",
      "  troupe node --cluster 127.0.0.1:7000\n  troupe node --join 127.0.0.1:7000\n  troupe "
      "cluster status",
      "`troupe help cluster` is the guide.",
      {.notes = "--node is the HTTP address of a node, not its cluster port.\n\n"
                "Exit codes: 0 done, 1 `status` finds the node partitioned or not joined, or "
                "`replay` has left\nsome letters, 2 usage, 3 no node there or it has rejected the "
                "command, 4 `drain` has not\nfinished within a minute.",
       .asks_node = true});
  const auto add_order = [&](const std::string& order, const char* description,
                             const parameter_list& parameters = {}) {
    add(order, description,
        concat({"  troupe cluster ", order, order == "remove" ? " beta" : "",
                " --node http://127.0.0.1:9000"}),
        parameters, std::bind_front(call_node, order));
  };
  add_order("status", "List the members as one node sees them");
  add_order("drain", "Move the work of a node to the others, and wait for that");
  add_order("resume", "Give a drained node work again");
  add_order("leave", "Drain a node and let it leave; `troupe node` then ends");
  add_order("remove", "Declare a lost member down, when no majority is left to do so",
            {argument("member", "", "its name").checked_by(check_member_name)});
  add("keys", "List the keys of a service, one page at a time",
      "  troupe cluster keys carts --limit 20 --after alice",
      {argument("service", "", "the name of a keyed service"),
       option("--after", "KEY", "the last key of the page before"),
       option("--limit", "N", "keys on the page").between(1, 1000).or_else("100")},
      show_key_page);
  add("acknowledge", "End the report that the database has lost commits",
      "  troupe cluster acknowledge", {}, acknowledge);
  add_quarantine_command(add);
  add_pending_commands(add);
  program.add(
      {}, "cluster certs", "Make a small CA, and make or renew certificates for nodes",
      "  troupe cluster certs alpha beta\n  troupe node --config certs/alpha.yaml --cluster "
      "10.0.0.1:7000",
      {argument("names", "", "the names of the nodes").repeated(1).checked_by(check_member_name),
       option("--to", "FOLDER", "a CA in this folder is used again").or_else("certs"),
       option("--also", "NAME", "a further DNS name or IP address, for HTTP")
           .repeated()
           .checked_by(check_member_name),
       option("--days", "N", "how long they are valid").between(1, 3650).or_else("365")},
      write_certificates);
}

cluster_view view_of(const node& running) { return running.find_module<cluster_handle>().view(); }

node_extension cluster_in_node() {
  return {.options = {option("--cluster", "ADDRESS:PORT", "Listen here for other nodes")
                          .setting("cluster.listen"),
                      option("--join", "HOST:PORT,...",
                             "Join these nodes; without --cluster, both ports are any free ones")
                          .setting("cluster.join")},
          .examples =
              "  troupe node --cluster 127.0.0.1:7000      and then      troupe node --join "
              "127.0.0.1:7000\n",
          // With --join alone, any number of nodes can start on one machine.
          .adjust =
              [](loaded_options& settings, const console&) {
                const auto& cluster = settings.values.cluster;
                if (cluster.listen.empty() && !cluster.join.empty() &&
                    has_default(settings, "http.port"))
                  settings.values.http.port = 0;
              },
          .name = [](const node& running) { return view_of(running).self; },
          .greeting = [](const node& running, const options& settings,
                         const console& io) -> std::string {
            const auto address = view_of(running).address;
            if (address.empty()) return {};
            return "other nodes join it with: " + io.program_name + " node --join " + address +
                   (settings.cluster.ca_file.empty() ? "\n"
                                                     : " --config FILE_WITH_THEIR_CERTIFICATE\n");
          },
          .reason_to_stop = [](const node& running) -> std::optional<result<std::string>> {
            const auto view = view_of(running);
            if (view.state != member_state::left) return std::nullopt;
            if (view.draining) return std::string("the order to leave the cluster");
            return error{errc::bad_config,
                         "an older node of the cluster is named " + view.self + "; set node.name"};
          }};
}

// The program may list them itself, or have commands of its own with their names.
bool lacks_store_commands(const program& definition) {
  const auto takes_name = [](const command& declared) {
    const std::string family = declared.name.substr(0, declared.name.find(' '));
    return family == "store" || family == "audit";
  };
  return std::ranges::none_of(definition.commands, takes_name) &&
         std::ranges::none_of(definition.modules, [&](const program_module& listed) {
           const auto& declared = listed.definition.declaration;
           return listed.add_commands == store_commands ||
                  (declared && std::ranges::any_of(declared->commands, takes_name));
         });
}

}  // namespace
}  // namespace troupe::cli

void troupe::cluster_commands(cli::command_table& program) {
  cli::add_cluster_command(program);
  if (cli::lacks_store_commands(program.definition)) store_commands(program);
  program.node_extensions.push_back(cli::cluster_in_node());
}
