#include "chaos/check/started_program.hpp"

#include <troupe/cluster.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/token_file.hpp>

#include <fmt/format.h>
#include <fstream>
#include <nlohmann/json.hpp>

#include "runtime/http/path_pattern.hpp"

namespace troupe::chaos {
namespace {

constexpr const char* agent_advice =
    "it must start a node of this release of Troupe, on this machine and with the environment that "
    "it was given";

/// For each path of an OpenAPI document that takes a POST, whether it has the parameter deadline_ms.
std::map<std::string, bool> post_routes_in(const result<http_response>& document) {
  if (!document || document->status != 200) return {};
  std::map<std::string, bool> routes;
  const nlohmann::json paths = nlohmann::json::parse(document->body).at("paths");
  for (const auto& [path, methods] : paths.items()) {
    if (!methods.contains("post")) continue;
    const nlohmann::json parameters =
        methods.at("post").value("parameters", nlohmann::json::array());
    routes[path] = std::ranges::any_of(parameters, [](const nlohmann::json& field) {
      return field.value("name", "") == "deadline_ms";
    });
  }
  return routes;
}

std::map<std::string, bool> routes_matching(std::map<std::string, bool> routes,
                                            const std::string& wanted) {
  if (routes.contains(wanted)) return {*routes.find(wanted)};
  std::erase_if(routes, [&](const auto& route) {
    if (wanted.empty()) return !route.first.starts_with("/v1/services/") || !route.second;
    return !http::match_path(route.first, wanted);
  });
  return routes;
}

std::string paths_of(const std::map<std::string, bool>& routes) {
  return routes.empty() ? "none"
                        : join(routes, ", ", [](const auto& route) { return route.first; });
}

[[noreturn]] void reject_route(const std::string& wanted,
                               const std::map<std::string, bool>& routes) {
  const std::map<std::string, bool> services = routes_matching(routes, {});
  throw std::runtime_error(fmt::format(
      "the program has no route POST {}; name one with --route, or raise --start-time. It has {}",
      wanted.empty() ? "/v1/services/NAME" : wanted,
      paths_of(services.empty() ? routes : services)));
}

std::string path_for_key(std::string path, std::uint64_t key) {
  if (const std::size_t begin = path.find('{'); begin != std::string::npos)
    path.replace(begin, path.find('}') - begin + 1, fmt::format("key-{}", key));
  return path;
}

}  // namespace

std::string without_output(const std::exception& failure) {
  const std::string_view text = failure.what();
  return std::string(text.substr(0, text.find('\n')));
}

workload_ptr program_workload() {
  workload program;
  program.name = "program";
  return std::make_shared<const workload>(std::move(program));
}

started_program::started_program(const checked_program& program, const scenario& played)
    : program_(program),
      world_(played, program.seed, std::filesystem::absolute(folder_.path),
             {.command = program.command, .start_time = program.start_time}) {
  world_.remove_on_exit(folder_.path);
  // A cluster in production has a store. Until its file exists, nodes do not call it.
  if (played.nodes > 1) std::ofstream(world_.shared_store_file()).close();
  const time_point end = world_.clock().now() + program.start_time;
  watch();
  if (!world_.try_start()) fail_to_start();
  await_service(played, end);
}

void started_program::kill_and_restart(const scenario& played) {
  for (std::uint32_t node = 1; node <= played.nodes; ++node) {
    if (!world_.node(node).crash(std::chrono::milliseconds(500)))
      fail("the program ended without any fault");
  }
  wait_until([&] {
    return std::ranges::count(world_.history().events, event_record::event_kind::node_down,
                              &event_record::kind) >= played.nodes;
  });
  const time_point end = world_.clock().now() + program_.start_time;
  if (!world_.wait_until_ready()) fail_to_start();
  await_service(played, end);
}

void started_program::await_service(const scenario& played, time_point end) {
  const workload_plan plan = plan_of(played);
  for (const std::string& node : plan.nodes) await_route(node, end);
  if (played.nodes > 1) clients_.await_members({.name = {}, .modules = {cluster_module()}}, plan);
}

// An agent reports before its node listens. A node without one is not confined, so it must end soon.
void started_program::watch() {
  world_.clock().call_after(std::chrono::milliseconds(50), [this] { watch(); });
  if (program_.is_interrupted()) throw std::runtime_error("interrupted");
  if (world_.agent(1).has_connected()) return;
  const std::string output = last_output(1);
  if (output.find("http_listening") == std::string::npos &&
      output.find(" listens on http") == std::string::npos)
    return;
  world_.clock().call_after(std::chrono::milliseconds(500), [this] {
    if (!world_.agent(1).has_connected())
      fail(concat({"the program has no fault agent: ", agent_advice}));
  });
}

void started_program::fail_to_start() {
  const std::vector<std::string>& ends = world_.history().unexpected_ends;
  if (!ends.empty()) {
    fail(fmt::format(
        "the program ended before it was ready ({}){}", ends.front(),
        ends.front().ends_with(" 127") ? "; is it an executable file, or on the PATH?" : ""));
  }
  fail(fmt::format(
      "the program was not ready within {}: raise --start-time{}",
      duration_text(program_.start_time),
      world_.agent(1).has_connected() ? "" : concat({". No node has reported; ", agent_advice})));
}

// A program may add its routes long after its node is ready. Once it has some, a wrong name is more likely.
void started_program::await_route(const std::string& node, time_point end) {
  for (run_clock& clock = world_.clock();;
       clock.run_until(clock.now() + std::chrono::milliseconds(200))) {
    const std::map<std::string, bool> all = post_routes_in(call(node, {.path = "/openapi.json"}));
    const std::map<std::string, bool> matching = routes_matching(all, route_);
    if (route_.empty() && matching.size() > 1)
      throw std::runtime_error("the program has several services; choose one with --route: " +
                               paths_of(matching));
    if (!matching.empty()) {
      if (route_.empty()) route_ = matching.begin()->first;
      takes_deadline_ = matching.begin()->second;
      return;
    }
    const std::map<std::string, bool> services = routes_matching(all, {});
    if (!services.empty()) end = std::min(end, clock.now() + program_.start_time / 10);
    if (clock.now() >= end) reject_route(route_, all);
  }
}

http_request started_program::request_of(std::size_t index, std::uint64_t key) const {
  constexpr std::size_t keys = 100;
  return sample_request(index, key % keys);
}

http_request started_program::sample_request(std::size_t index, std::uint64_t key) const {
  return {.method = "POST",
          .path = path_for_key(route_, key),
          .headers = {{"Content-Type", "application/json"}},
          .body = program_.samples.at(index).body};
}

http_request started_program::read_request(std::uint64_t key) const {
  if (program_.read.starts_with('/'))
    return {.method = "GET", .path = path_for_key(program_.read, key)};
  http_request sent = sample_request(0, key);
  sent.body = program_.read;
  return sent;
}

void started_program::set_client_timeout(duration timeout) {
  const result<std::string> token = http::read_token(folder_.path + "/token", "http.token_file");
  if (!token) throw std::runtime_error(token.error().text);
  authorization_ = concat({"Bearer ", *token});
  timeout_client_.emplace(world_.clock(), timeout);
}

const std::string& started_program::url_of(std::uint32_t node) {
  return dynamic_cast<child_node&>(world_.node(node)).url();
}

void started_program::send(const std::string& node, http_request sent,
                           http_clients::callback done) {
  const std::string& url = url_of(parse_number<std::uint32_t>(node.substr(1)).value());
  if (!timeout_client_ || sent.method != "POST" || url.empty())
    return world_.request(node, std::move(sent), std::move(done));
  sent.headers.emplace_back("Authorization", authorization_);
  timeout_client_->request(parse_number<std::uint16_t>(url.substr(url.rfind(':') + 1)).value(),
                           sent, std::move(done));
}

void started_program::wait_until(const std::function<bool()>& is_done) {
  run_clock& clock = world_.clock();
  for (const time_point end = clock.now() + std::chrono::minutes(2); !is_done();) {
    clock.run_until(clock.now() + std::chrono::milliseconds(2));
    if (const auto& ends = world_.history().unexpected_ends; !ends.empty())
      fail(fmt::format("the program ended without any fault ({})", ends.front()));
    if (clock.now() > end) fail("the program has not responded within two minutes");
  }
}

result<http_response> started_program::call(const std::string& node, const http_request& sent) {
  const auto response = std::make_shared<std::optional<result<http_response>>>();
  world_.request(node, sent, [response](result<http_response> got) { *response = std::move(got); });
  wait_until([&] { return response->has_value(); });
  return **response;
}

std::string started_program::last_output(std::uint32_t node) const {
  constexpr std::streamoff max_bytes = 2000;
  std::ifstream log(world_.log_file(node), std::ios::ate);
  const std::streamoff begin = std::max<std::streamoff>(0, log.tellg() - max_bytes);
  std::string text(max_bytes, '\0');
  text.resize(static_cast<std::size_t>(log.seekg(begin).read(text.data(), max_bytes).gcount()));
  if (text.ends_with('\n')) text.pop_back();
  return begin > 0 ? text.substr(text.find('\n') + 1) : text;
}

void started_program::fail(const std::string& reason) {
  const std::vector<event_record>& events = world_.history().events;
  const auto ended =
      std::ranges::find(events, event_record::event_kind::node_down, &event_record::kind);
  const std::string output = last_output(ended == events.end() ? 1 : ended->node);
  throw std::runtime_error(concat({reason, output.empty() ? "" : "\nIts last output:\n", output}));
}

}  // namespace troupe::chaos
