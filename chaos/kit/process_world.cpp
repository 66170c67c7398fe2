#include "chaos/kit/process_world.hpp"

#include <troupe/module.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <random>
#include <sstream>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/kit/http_text.hpp"
#include "chaos/kit/live_node.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::chaos {
namespace {

std::string node_name(std::uint32_t number) { return concat({"n", std::to_string(number)}); }

std::map<std::string, std::string> issue_tokens(const std::string& file) {
  const auto header = [](const result<std::string>& token) {
    if (!token) throw std::runtime_error(token.error().text);
    return concat({"Bearer ", *token});
  };
  if (const result<bool> created = http::create_token_file(file); !created)
    throw std::runtime_error(created.error().text);
  return {
      {"Bearer admin", header(http::read_token(file, "http.token_file"))},
      {"Bearer operator", header(http::issue_token(file, {http_access::operator_, "operator"}))},
      {"Bearer viewer", header(http::issue_token(file, {http_access::viewer, "viewer"}))}};
}

loopback::address postgresql_address(const std::string& connection) {
  std::string host;
  std::string port = "5432";
  std::istringstream words(connection);
  for (std::string word; words >> word;) {
    if (word.starts_with("host=")) host = word.substr(5);
    if (word.starts_with("port=")) port = word.substr(5);
  }
  if (host == "localhost") host = "127.0.0.1";
  if (host.starts_with('/')) return {concat({host, "/.s.PGSQL.", port})};
  const std::uint16_t number = parse_number<std::uint16_t>(port).value_or(0);
  if (number > 0 && http::kind_of_address(host) == http::address_kind::loopback)
    return {host, number};
  throw std::runtime_error(
      "store.postgresql: a live run needs a database on this machine, named like \"host=127.0.0.1 "
      "port=5432 dbname=chaos\"");
}

std::string database_of(const scenario& played) {
  std::string connection;
  for (const auto& [key, value] : played.overrides) {
    if (key == "store.postgresql") connection = value;
  }
  return connection;
}

// A program without a fault agent does not confine itself. These keep it from the user's data unless its flags or
// its code name that.
std::map<std::string, std::string> confining_variables(const std::string& folder) {
  std::filesystem::create_directories(folder);
  return {{"TMPDIR", folder},
          {"XDG_STATE_HOME", folder},
          {"PYTHONDONTWRITEBYTECODE", "1"},
          {"TROUPE__STORE__FILE", folder + "/store.sqlite"},
          {"TROUPE__STORE__OUTBOX_FILE", ""},
          {"TROUPE__STORE__POSTGRESQL", ""},
          {"TROUPE__CLUSTER__LISTEN", ""},
          {"TROUPE__CLUSTER__JOIN", ""},
          {"TROUPE__CACHE__TIER", "memory"},
          {"TROUPE__LOG__FILE", "stderr"},
          {"TROUPE__HTTP__TOKEN_FILE", folder + "/token"},
          {"TROUPE__HTTP__ADDRESS", "127.0.0.1"},
          {"TROUPE__HTTP__PORT", "0"}};
}

}  // namespace

// The port of a relay is free on other addresses, and stays so while its node is down.
process_world::process_world(const scenario& played, std::uint64_t seed,
                             std::filesystem::path folder, live_program program)
    : child_world(seed, played.nodes,
                  program.command.empty() ? std::filesystem::read_symlink("/proc/self/exe").string()
                                          : program.command.front()),
      folder_(std::move(folder)),
      program_(std::move(program)),
      tokens_(issue_tokens(folder_ / "token")),
      has_links_(program_.command.empty() ? has_module(played.workload->modules, "cluster")
                                          : played.nodes > 1),
      server_random_(seeded_rng(seed, "servers")()) {
  if (program_.command.empty())
    static_cast<void>(live_node_options(played));  // Rejects a wrong key.
  std::vector<std::string> ports;
  for (std::uint32_t number = 1; has_links_ && number <= played.nodes; ++number) {
    ports.push_back(std::to_string(
        network_.relay({"127.0.0.2"}, std::bind_front(&process_world::link_to, this, number))));
  }
  for (std::uint32_t number = 1; number <= played.nodes; ++number)
    add_node(played, number, place_node(number, ports));
}

process_world::key_values process_world::place_node(std::uint32_t number,
                                                    const std::vector<std::string>& link_ports) {
  const std::string files = folder_ / node_name(number);
  key_values keys{{"node.name", node_name(number)},
                  {"http.address", "127.0.0.1"},
                  {"http.port", "0"},
                  {"http.token_file", folder_ / "token"},
                  {"store.file", has_links_ ? shared_store_file() : files + ".sqlite"},
                  {"store.outbox_file", files + ".outbox"}};
  for (const auto& [key, server] : program_.servers) keys.emplace_back(key, serve(number, server));
  if (!has_links_) return keys;
  const auto relay_of = [](const std::string& port) { return concat({"127.0.0.1:", port}); };
  keys.emplace_back("cluster.listen", concat({"127.0.0.2:", link_ports[number - 1]}));
  keys.emplace_back("cluster.secret_file", folder_ / "cluster-secret");
  keys.emplace_back("cluster.advertise", relay_of(link_ports[number - 1]));
  keys.emplace_back("cluster.join", join(link_ports, ",", relay_of));
  return keys;
}

void process_world::add_node(const scenario& played, std::uint32_t number, key_values placement) {
  const std::string database = database_of(played);
  if (!database.empty())
    placement.emplace_back("store.postgresql", relay_postgresql(number, database));
  std::random_device random;
  detail::agent_setup setup{
      .socket = concat({"troupe-chaos-", std::to_string(random()), std::to_string(random())}),
      .intercepts_store = database.empty() && played.has_fault({"store_stall"}),
      .intercepts_timers = played.has_fault({"poison_request"}),
      .confines = !program_.command.empty()};
  std::vector<std::string> arguments;
  process_surroundings surroundings;
  if (setup.confines) {
    setup.overrides = played.overrides;
    setup.placement = std::move(placement);
    arguments.assign(program_.command.begin() + 1, program_.command.end());
    surroundings = {confining_variables(folder_ / node_name(number)), log_file(number)};
  } else {
    // A program without that module may have keys of its own with these names.
    if (!has_module(played.workload->modules, "store"))
      std::erase_if(placement, [](const auto& key) {
        return key.first == "store.file" || key.first == "store.outbox_file";
      });
    arguments = {live_node_command, played.workload->name, log_file(number)};
    placement.insert(placement.begin(), played.overrides.begin(), played.overrides.end());
    for (const auto& [key, value] : placement) arguments.push_back(concat({key, "=", value}));
  }
  surroundings.variables[detail::agent_setup::variable] = setup.text();
  nodes_.try_emplace(number, number, std::move(arguments), environment_, std::move(surroundings));
  agents_.try_emplace(number, number, *this, nodes_.at(number), poison_);
  network_.listen(setup.socket, std::bind_front(&node_agent::receive, &agents_.at(number)));
}

std::string process_world::log_file(std::uint32_t number) const {
  return folder_ / (node_name(number) + ".log");
}

// Of two values for a keyword, libpq takes the last.
std::string process_world::relay_postgresql(std::uint32_t number, const std::string& connection) {
  const auto transit = [this, number](bool is_reply) -> std::optional<duration> {
    const std::optional<duration> delay = faults().delay_of(dependency::store, number);
    return delay && is_reply ? duration{0} : delay;
  };
  const std::uint16_t port =
      network_.relay(postgresql_address(connection), [transit](std::uint32_t) { return transit; });
  return concat({connection, " host=127.0.0.1 port=", std::to_string(port)});
}

// Each node has a port of its own, so that a server can freeze for one of them.
std::string process_world::serve(std::uint32_t number, const simulated_server& server) {
  const auto respond = [this, number, server](const std::shared_ptr<loopback::connection>& client,
                                              std::string& unread) {
    const std::optional<http_request> received = take_request(unread);
    if (!received) return;
    const std::optional<duration> delay = faults().delay_of(dependency::server, number);
    if (!delay) return;
    const simulated_response planned = server(*received, server_random_);
    network_.call_after(*delay + planned.delay, [client, response = planned.response] {
      response ? client->send(bytes_of(*response)) : client->close();
    });
  };
  return concat({"http://127.0.0.1:", std::to_string(network_.listen(respond))});
}

loopback::transit process_world::link_to(std::uint32_t to, std::uint32_t client_inode) {
  std::uint32_t from = to;  // Nothing is between a node and itself, or one that has ended.
  for (const auto& [number, child] : nodes_) {
    if (owns_socket(child.process(), client_inode)) from = number;
  }
  return [this, from, to](bool is_reply) -> std::optional<duration> {
    if (from == to) return duration{0};
    return faults().transit(is_reply ? link_target(to, from) : link_target(from, to));
  };
}

void process_world::request(const std::string& name, http_request sent,
                            http_clients::callback done) {
  const auto found =
      std::ranges::find(nodes_, name, [](const auto& entry) { return node_name(entry.first); });
  if (found == nodes_.end()) throw std::invalid_argument(concat({"there is no node '", name, "'"}));
  if (!sent.header("Authorization")) sent.headers.emplace_back("Authorization", "Bearer admin");
  for (auto& [header, value] : sent.headers) {
    if (tokens_.contains(value)) value = tokens_.at(value);
  }
  const auto respond = [done = std::move(done)](const std::string& bytes) {
    if (is_whole_response(bytes)) return done(response_in(bytes));
    done(error{errc::unavailable, "the node is not running, or has ended without a response"});
  };
  const std::string& url = found->second.url();
  const auto port = parse_number<std::uint16_t>(url.substr(url.rfind(':') + 1));
  if (!port) return network_.call_after(duration{0}, std::bind_front(respond, ""));
  network_.exchange(*port, bytes_of(sent), respond);
}

std::string process_world::page_address(std::uint32_t number) const {
  const std::string& header = tokens_.at("Bearer operator");
  return concat({nodes_.at(number).url(), "/#token=", header.substr(header.find(' ') + 1)});
}

bool process_world::wait_until_ready() {
  const time_point end = network_.now() + program_.start_time;
  const std::size_t ends = history().unexpected_ends.size();
  for (const auto& [number, child] : nodes_) {
    for (const auto is_ready = std::make_shared<bool>(); !*is_ready;) {
      if (network_.now() > end || history().unexpected_ends.size() > ends) return false;
      request(node_name(number), {.path = "/health/ready"},
              [is_ready](const result<http_response>& response) {
                *is_ready |= response && response->status == 200;
              });
      network_.run_until(network_.now() + std::chrono::milliseconds(50));
    }
  }
  return true;
}

bool process_world::try_start() {
  if (actors_running() > 0) return true;
  for (auto& [number, child] : nodes_) child.start();
  list_actors();
  return wait_until_ready();
}

void process_world::start() {
  if (!try_start())
    throw std::runtime_error(
        "a node did not get ready; see its message above, or its log with --keep");
}

void process_world::list_actors() {
  for (auto& [number, agent] : agents_) agent.list_actors();
  network_.call_after(std::chrono::milliseconds(500), [this] { list_actors(); });
}

std::vector<fault_target> process_world::existing_targets() const {
  std::vector<fault_target> targets;
  for (const auto& [number, child] : nodes_) {
    for (std::uint32_t other = 1; has_links_ && other <= nodes(); ++other) {
      if (other != number) targets.push_back(link_target(number, other));
    }
    if (child.url().empty()) continue;
    targets.push_back({number, "", actor_kind::supervisor});
    for (const auto& [path, actor] : agents_.at(number).actors())
      targets.push_back({number, path, kind_of(path)});
  }
  return targets;
}

void process_world::poison(const std::optional<request_poison>& added) {
  poison_ = {added};
  if (added) return;
  for (auto& [number, agent] : agents_) agent.end_hangs();
}

}  // namespace troupe::chaos
