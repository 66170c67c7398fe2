#include "chaos/discovery/drills/node_session.hpp"

#include <troupe/support/number_text.hpp>

#include <cmath>
#include <stdexcept>
#include <utility>

namespace troupe::chaos {

std::string sent_request::kind() const {
  if (!outcome) return "open";
  if (!*outcome) return std::string(to_string(outcome->error().code));
  return result().from_cache ? "cached" : result().partial ? "partial" : "whole";
}

const discovery_result& sent_request::result() const {
  if (!outcome || !*outcome)
    throw std::runtime_error("a result was expected, but the answer is " + kind());
  return ***outcome;
}

metrics_page::metrics_page(std::string_view text) {
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.empty() || line.front() == '#') continue;
    const auto name_end = line.find_first_of("{ ");
    const auto value_begin = line.rfind(' ');
    series_[std::string(line.substr(0, name_end))].emplace_back(
        line.substr(name_end, value_begin - name_end),
        std::stod(std::string(line.substr(value_begin))));
  }
}

double metrics_page::sum(const std::string& name, std::string_view labels) const {
  const auto found = series_.find(name);
  if (found == series_.end()) throw std::runtime_error("/metrics has no " + name);
  double total = 0;
  for (const auto& [text, value] : found->second) {
    if (text.find(labels) != std::string::npos) total += value;
  }
  return total;
}

node_session::node_session(simulated_discovery& world, std::uint32_t number, seeded_rng& random,
                           std::string invariant)
    : settings(world.node(number).settings()),
      rng(random),
      world_(world),
      number_(number),
      invariant_(std::move(invariant)) {
  for (const auto id : all_stages) stage(id).fixed_cost = stage_cost;
}

node_session::~node_session() {
  for (const auto id : all_stages) stage(id) = {.executions = stage(id).executions};
}

void node_session::expect(bool holds, std::string_view rule) {
  if (!holds) throw std::runtime_error(concat({"it is not true that ", rule}));
}

void node_session::expect_equal(std::string_view actual, std::string_view expected,
                                std::string_view subject) {
  if (actual != expected)
    throw std::runtime_error(concat({subject, " is '", actual, "' and not '", expected, "'"}));
}

void node_session::expect_equal(double actual, double expected, std::string_view subject) {
  constexpr double rounding = 1e-5;  // Objectives keep their values as floats.
  if (actual == expected ||
      std::abs(actual - expected) <= rounding * std::min(1.0, std::abs(expected)))
    return;
  throw std::runtime_error(
      concat({subject, " is ", exact_number(actual), " and not ", exact_number(expected)}));
}

void node_session::wait_until(const std::function<bool()>& condition, duration max_time,
                              std::string_view rule) const {
  const auto until = now() + max_time;
  auto& simulation = world_.clock();
  do {
    simulation.settle();
  } while (!condition() && simulation.step(until));
  expect(condition(), rule);
}

discovery_request node_session::new_request() {
  discovery_request out;
  out.input = random_input(rng);
  out.budget = 1s;
  return out;
}

discovery_request node_session::new_strict_request() {
  auto out = new_request();
  out.use_cache = false;
  out.only_stages = {stage_id::statistics};
  out.fallbacks = {};
  return out;
}

sent_request_ptr node_session::send(discovery_request request, std::uint32_t to) {
  if (to == 0) to = number_;
  auto record = std::make_shared<sent_request>(sent_request{now()});
  // Not by the world, which stands for a load balancer and spares a node that stops.
  world_.node(to).core().discover(std::move(request),
                                  [record, &clock = world_.clock()](discovery_outcome outcome) {
                                    ++record->answers;
                                    record->answered = clock.now();
                                    record->outcome = std::move(outcome);
                                  });
  return record;
}

sent_request node_session::ask(discovery_request request, std::uint32_t to) {
  const auto max_time = request.budget + 100ms;
  const auto record = send(std::move(request), to);
  count_answers({record}, max_time);
  return *record;
}

std::map<std::string, double> node_session::count_answers(
    const std::vector<sent_request_ptr>& requests, duration max_time) const {
  std::map<std::string, double> counts;
  for (const auto& request : requests) {
    wait_until([&] { return request->answers > 0; }, max_time, "each request is answered");
    expect(request->answers == 1, "each request is answered once");
    ++counts[request->kind()];
  }
  return counts;
}

socket_ptr node_session::open(std::string_view bytes, const std::string& address) const {
  auto socket = node().port().connect(address);
  expect(socket != nullptr, "the node listens");
  node().port().write(socket, bytes);
  return socket;
}

http_reply node_session::reply_on(const socket_ptr& socket, std::size_t index) const {
  wait_until([&] { return socket->responses.size() > index; }, 2min,
             "each HTTP request gets a response");
  return http_reply(socket->responses[index].bytes);
}

http_reply node_session::call(const std::string& line) const {
  const auto socket = open(http_text(line, "Authorization: Bearer admin\r\n"));
  auto reply = reply_on(socket);
  node().port().leave(socket);
  wait(0s);
  return reply;
}

nlohmann::json node_session::page(const std::string& line) const {
  const auto reply = call(line);
  expect_equal(reply.status, 200, "the status of " + line);
  return nlohmann::json::parse(reply.body);
}

std::map<std::string, std::string> node_session::health() const {
  const auto report = page("GET /health");
  std::map<std::string, std::string> out;
  std::string worst = "healthy";
  for (const auto& component : report.at("components")) {
    const std::string status = out[component.at("name")] = component.at("status");
    expect((status == "healthy") == (component.at("why") == ""),
           "/health gives a reason for each problem");
    if (worst != "unhealthy" && status != "healthy") worst = status;
  }
  expect_equal(report.at("status").get<std::string>(), worst, "the status of the whole node");
  return out;
}

void node_session::order_breaker(std::string_view dependency, std::string_view order) const {
  page(concat({"POST /v1/breakers/order?dependency=", dependency, "&order=", order}));
}

void node_session::hang_workers() const {
  for (const auto& target : world_.existing_targets()) {
    if (target.node == number_ && target.kind == actor_kind::worker) world_.actors().hang(target);
  }
}

result<reload_report> node_session::reload(const options& wanted) const {
  const auto report = std::make_shared<std::optional<result<reload_report>>>();
  node().post([report, wanted, &reloaded = node()] {
    if (reloaded.exists()) *report = reloaded.core().reload(wanted);
  });
  wait_until([&] { return report->has_value(); }, 10s, "a reload ends");
  return **report;
}

}  // namespace troupe::chaos
