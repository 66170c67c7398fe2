#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/output_file.hpp>
#include <troupe/support/text.hpp>

#include <poll.h>
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <ostream>

#include <troupe/support/clean_lines.hpp>
#include "actors/cluster/member_table.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/drivers/cluster/certificates.hpp"

namespace troupe::cli {
namespace {

struct cluster_call {
  std::string order;  // "status", or the last part of the path of an order
  std::string node = "http://127.0.0.1:8080";
  std::string token_file;
  std::string member;
  bool as_json = false;
};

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
  if (view.at("partitioned"))
    io.out << "If the suspects are lost for good, use `troupe cluster remove NAME`.\n";
}

exit_code report_unreachable(const error& problem, console& io) {
  print_error(io, problem.text);
  return exit_code::bad_input;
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

result<std::string> within_limits(result<std::string> page) {
  const auto excess = page ? check_json_limits(*page) : error{};
  return excess ? excess : std::move(page);
}

exit_code wait_for_drain(const std::string& url, const std::string& token, console& io) {
  constexpr int pause_ms = 100;
  for (int waited_ms = 0; waited_ms < 60'000 && !io.poll_signal(); waited_ms += pause_ms) {
    const auto page = within_limits(http::http_get(url, token));
    if (!page) return report_unreachable(page.error(), io);
    const auto view = nlohmann::json::parse(*page);
    if (view.at("drained")) {
      print_drained(view, io);
      return exit_code::done;
    }
    if (waited_ms % 2000 == 1000)
      io.err << view.at("keys") << " keys and " << view.at("open_calls") << " calls are left\n";
    ::poll(nullptr, 0, pause_ms);
  }
  print_error(io,
              "the node is not drained yet, and goes on; `troupe cluster status` shows whether "
              "others can take its work");
  return exit_code::too_late;
}

// Returns the view of the node after the order.
result<std::string> request_view(const cluster_call& call, const std::string& url,
                                 const std::string& token) {
  auto page = within_limits(http::http_get(url, token));
  if (!page || call.order == "status") return page;
  if (nlohmann::json::parse(*page).value("address", "").empty()) {
    return error{errc::bad_input,
                 "the node is in no cluster: it was started without --cluster and --join"};
  }
  return within_limits(http::http_post(
      url + "/" + call.order + (call.member.empty() ? "" : "?member=" + call.member), token));
}

exit_code call_node(const cluster_call& call, console& io) try {
  const auto token = token_for(call.node, call.token_file, io);
  if (!token) {
    print_error(io, token.error().text);
    return exit_code::usage;
  }
  const auto url = call.node.substr(0, call.node.find_last_not_of('/') + 1) + "/v1/cluster";
  const auto page = request_view(call, url, *token);
  if (!page) return report_unreachable(page.error(), io);
  if (call.order == "drain") return wait_for_drain(url, *token, io);
  const auto view = nlohmann::json::parse(*page);
  if (call.order == "leave") {
    io.out << clean_text(view.value("self", "")) << " hands over its work and leaves.\n";
  } else if (call.as_json) {
    io.out << clean_lines(*page);
  } else {
    print_members(view, io);
  }
  return call.order == "status" && !view.value("problem", "").empty() ? exit_code::some_rejected
                                                                      : exit_code::done;
} catch (const nlohmann::json::exception& failure) {
  return report_unreachable(
      {errc::bad_input, call.node + " is no node of Troupe: " + failure.what()}, io);
}

struct certificates_request {
  std::vector<std::string> names;
  std::string folder = "certs";
  int days = 365;
};

error write_text(const std::string& path, const std::string& text, mode_t mode) {
  const auto file = output_file::open(path, mode);
  if (!file) return file.error();
  (*file)->stream() << text;
  return (*file)->commit();
}

error write_pair(const std::string& stem, const result<cluster::key_pair>& pair) {
  if (!pair) return pair.error();
  auto problem = write_text(stem + ".key", pair->key, 0600);
  return problem ? problem : write_text(stem + ".pem", pair->certificate, 0644);
}

// An existing file stays, because the user may have added to it.
error write_overlay(const std::string& name, const std::string& stem,
                    const std::string& authority) {
  std::error_code unreadable;
  if (std::filesystem::exists(stem + ".yaml", unreadable)) return {};
  const auto line = [](const char* key, const std::string& value) {
    return concat({"  ", key, ": ", nlohmann::json(value).dump(), "\n"});
  };
  return write_text(
      stem + ".yaml",
      concat({"node:\n", line("name", name), "cluster:\n", line("certificate_file", stem + ".pem"),
              line("key_file", stem + ".key"), line("ca_file", authority + ".pem")}),
      0644);
}

error write_certificates(const certificates_request& request, console& io) {
  if (std::ranges::count(request.names, "ca") > 0)
    return {errc::bad_input, "'ca' is the name of the authority's files; choose another"};
  std::error_code failure;
  std::filesystem::create_directories(request.folder, failure);
  if (failure) return write_error(request.folder, failure.message());
  const auto folder = std::filesystem::canonical(request.folder, failure);
  const std::string authority = folder / "ca";
  if (!std::filesystem::exists(authority + ".pem", failure) &&
      !std::filesystem::exists(authority + ".key", failure)) {
    if (auto problem = write_pair(authority, cluster::make_authority())) return problem;
    io.out << clean_text(request.folder)
           << "/ca.key admits any node to the cluster. Keep it away from the nodes.\n";
  }
  const auto certificate = http::read_small_file(authority + ".pem", "--to");
  const auto key = http::read_small_file(authority + ".key", "--to");
  if (!certificate || !key) return certificate ? key.error() : certificate.error();
  for (const auto& name : request.names) {
    const std::string stem = folder / name;
    if (auto problem =
            write_pair(stem, cluster::issue_certificate({*certificate, *key}, name,
                                                        std::chrono::days(request.days))))
      return problem;
    if (auto problem = write_overlay(name, stem, authority)) return problem;
    io.out << name << ": valid for " << request.days << " days; use it with --config "
           << clean_text(request.folder) << '/' << name << ".yaml\n";
  }
  return {};
}

std::string check_member_name(const std::string& name) {
  return cluster::is_member_name(name) ? "" : "the name of a node has letters, digits and -_.:";
}

void add_certificates_command(CLI::App& parent, chosen_command& chosen) {
  const auto request = std::make_shared<certificates_request>();
  auto& command =
      *parent.add_subcommand("certs", "Make a small CA, and make or renew certificates for nodes");
  command.add_option("names", request->names, "the names of the nodes")
      ->required()
      ->check(check_member_name);
  command.add_option("--to", request->folder, "a CA in this folder is used again")
      ->type_name("FOLDER")
      ->capture_default_str();
  command.add_option("--days", request->days, "how long they are valid")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  command.footer(
      "Example:\n  troupe cluster certs alpha beta\n  troupe node --config certs/alpha.yaml "
      "--cluster 10.0.0.1:7000");
  command.callback([request, &chosen] {
    chosen = [request](console& io) {
      const auto problem = write_certificates(*request, io);
      if (problem) print_error(io, problem.text);
      return problem ? exit_code::usage : exit_code::done;
    };
  });
}

void add_cluster_command(CLI::App& program, chosen_command& chosen) {
  auto& parent = *program.add_subcommand("cluster", "Show and change the members of a cluster");
  parent.require_subcommand(1);
  parent.footer(
      "Example:\n  troupe node --cluster 127.0.0.1:7000\n  troupe node --join 127.0.0.1:7000\n  "
      "troupe cluster status\n\n`troupe help cluster` is the guide.");
  const auto call = std::make_shared<cluster_call>();
  const auto add = [&](const std::string& order, const char* description) {
    auto* command = parent.add_subcommand(order, description);
    command
        ->add_option("--node", call->node,
                     "the HTTP address that the node has printed, not its cluster port")
        ->type_name("URL")
        ->capture_default_str();
    command->add_option("--token-file", call->token_file, "file with its bearer token")
        ->type_name("FILE");
    command->footer("Example:\n  troupe cluster " + order + (order == "remove" ? " beta" : "") +
                    " --node http://127.0.0.1:9000\n\nExit codes: 0 done, 1 the node is "
                    "partitioned or has not joined, 2 usage, 3 no node there\nor it has rejected "
                    "the order, 4 not drained within a minute.");
    command->callback([call, order, &chosen] {
      call->order = order;
      chosen = [call](console& io) { return call_node(*call, io); };
    });
    return command;
  };
  add("status", "List the members as one node sees them")
      ->add_flag("--json", call->as_json, "print the response of the node");
  add("drain", "Move the work of a node to the others, and wait for that");
  add("resume", "Give a drained node work again");
  add("leave", "Drain a node and let it leave; `troupe node` then ends");
  add("remove", "Declare a lost member down, when no majority is left to do so")
      ->add_option("member", call->member, "its name")
      ->required()
      ->check(check_member_name);
  add_certificates_command(parent, chosen);
}

cluster_view view_of(const node& running) { return running.find_module<cluster_handle>().view(); }

node_extension cluster_in_node() {
  return {
      .options = {{"--cluster", "cluster.listen", "ADDRESS:PORT", "Listen here for other nodes"},
                  {"--join", "cluster.join", "HOST:PORT,...",
                   "Join these nodes; without --cluster, both ports are any free ones"}},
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

}  // namespace
}  // namespace troupe::cli

void troupe::cluster_commands(cli::command_table& program) {
  cli::add_cluster_command(program.program, program.chosen);
  program.node_extensions.push_back(cli::cluster_in_node());
}
