#include "chaos/kit/process_world.hpp"

#include <troupe/module.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <sstream>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/kit/http_text.hpp"
#include "chaos/kit/live_node.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::chaos {
namespace {

using key_values = std::vector<std::pair<std::string, std::string>>;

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

}  // namespace

// The port of a relay is free on other addresses, and stays so while its node is down.
process_world::process_world(const scenario& played, std::uint64_t seed,
                             const std::filesystem::path& folder)
    : live_world(seed, played.nodes),
      environment_{*this, fault_watchdog(), std::filesystem::read_symlink("/proc/self/exe")},
      tokens_(issue_tokens(folder / "token")),
      has_links_(has_module(played.workload->modules, "cluster")) {
  std::vector<std::string> ports;
  for (std::uint32_t number = 1; has_links_ && number <= played.nodes; ++number) {
    ports.push_back(std::to_string(
        network_.relay({"127.0.0.2"}, std::bind_front(&process_world::link_to, this, number))));
  }
  key_values common = played.overrides;
  common.insert(
      common.end(),
      {{"http.address", "127.0.0.1"}, {"http.port", "0"}, {"http.token_file", folder / "token"}});
  if (const std::string database = live_node_options(played).store.postgresql; !database.empty())
    common.emplace_back("store.postgresql", relay_postgresql(database));
  const auto relay_of = [](const std::string& port) { return concat({"127.0.0.1:", port}); };
  for (std::uint32_t number = 1; number <= played.nodes; ++number) {
    const std::string name = node_name(number);
    const std::string files = folder / name;
    key_values keys = common;
    keys.emplace_back("node.name", name);
    if (has_module(played.workload->modules, "store")) {
      keys.emplace_back("store.file",
                        has_links_ ? (folder / "store.sqlite").string() : files + ".sqlite");
      keys.emplace_back("store.outbox_file", files + ".outbox");
    }
    if (has_links_) {
      keys.emplace_back("cluster.listen", concat({"127.0.0.2:", ports[number - 1]}));
      keys.emplace_back("cluster.advertise", relay_of(ports[number - 1]));
      keys.emplace_back("cluster.join", join(ports, ",", relay_of));
    }
    std::vector<std::string> arguments{live_node_command, played.workload->name, files + ".log"};
    for (const auto& [key, value] : keys) arguments.push_back(concat({key, "=", value}));
    nodes_.try_emplace(number, number, std::move(arguments), environment_);
  }
}

// Of two values for a keyword, libpq takes the last.
std::string process_world::relay_postgresql(const std::string& connection) {
  const auto transit = [this](bool is_reply) -> std::optional<duration> {
    if (!on_stalled_call_) return call_time_ && !is_reply ? call_time_() : duration{0};
    on_stalled_call_();
    return std::nullopt;
  };
  const std::uint16_t port =
      network_.relay(postgresql_address(connection), [transit](std::uint32_t) { return transit; });
  return concat({connection, " host=127.0.0.1 port=", std::to_string(port)});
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
  const time_point end = network_.now() + std::chrono::minutes(1);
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

void process_world::start() {
  for (auto& [number, child] : nodes_) child.start();
  if (!wait_until_ready())
    throw std::runtime_error(
        "a node did not get ready; see its message above, or its log with --keep");
  read_actors();
}

void process_world::stop() {
  for (auto& [number, child] : nodes_) child.stop();
  const time_point end = network_.now() + std::chrono::minutes(1);
  while (actors_running() > 0 && network_.now() < end)
    network_.run_until(network_.now() + std::chrono::milliseconds(10));
}

std::size_t process_world::actors_running() {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes_, [](const auto& entry) { return entry.second.is_running(); }));
}

void process_world::read_actors() {
  for (const auto& entry : nodes_) {
    if (std::exchange(seen_[entry.first].is_reading, true)) continue;
    request(node_name(entry.first), {.path = live_actors_path},
            [this, number = entry.first](const result<http_response>& response) {
              seen_[number].is_reading = false;
              if (response && response->status == 200) note_actors(number, response->body);
            });
  }
  network_.call_after(std::chrono::milliseconds(500), [this] { read_actors(); });
}

void process_world::note_actors(std::uint32_t number, const std::string& lines) {
  seen_actors earlier = std::exchange(seen_[number], {nodes_.at(number).process()});
  if (earlier.process != nodes_.at(number).process()) earlier.starts.clear();
  std::istringstream words(lines);
  std::uint64_t starts = 0;
  bool is_isolated = false;
  for (std::string path; words >> path >> starts >> is_isolated;) {
    if (is_isolated) seen_[number].isolated.insert(path);
    seen_[number].starts[path] = starts;
    if (starts <= 1 || starts == earlier.starts[path]) continue;
    recorder().add({.kind = event_record::event_kind::started,
                    .time = network_.now(),
                    .node = number,
                    .path = path,
                    .incarnation = starts});
  }
}

std::vector<fault_target> process_world::existing_targets() const {
  std::vector<fault_target> targets;
  for (const auto& [number, child] : nodes_) {
    for (std::uint32_t other = 1; has_links_ && other <= nodes(); ++other) {
      if (other != number) targets.push_back(link_target(number, other));
    }
    if (child.url().empty()) continue;
    targets.push_back({number, "", actor_kind::supervisor});
    if (!seen_.contains(number)) continue;
    for (const auto& [path, starts] : seen_.at(number).starts)
      targets.push_back({number, path, kind_of(path)});
  }
  return targets;
}

bool process_world::kill(const fault_target& target) {
  if (!seen_[target.node].starts.contains(target.path)) return false;
  request(node_name(target.node),
          {.method = "DELETE", .path = live_actors_path, .parameters = {{"path", target.path}}},
          [](const result<http_response>& /*shown_by_its_restart*/) {});
  return true;
}

bool process_world::plant(const fault_target& worker, process_defect defect,
                          const std::function<void()>& on_effect) {
  if (!seen_[worker.node].isolated.contains(worker.path)) return false;
  constexpr std::array names{"segfault", "hang", "leak"};
  order_fault(worker, names.at(static_cast<std::size_t>(defect)), on_effect);
  return true;
}

void process_world::order_fault(const fault_target& worker, const std::string& fault,
                                const std::function<void()>& on_effect) {
  request(node_name(worker.node),
          {.method = "PUT",
           .path = live_actors_path,
           .parameters = {{"path", worker.path}, {"fault", fault}}},
          [on_effect](const result<http_response>& response) {
            if (response && response->status == 204) on_effect();
          });
}

}  // namespace troupe::chaos
