#include "chaos/kit/http_clients.hpp"

#include <troupe/module.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <charconv>

#include "chaos/kit/history_ledger.hpp"
#include "runtime/service/worker/worker_seam.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::chaos {
namespace {

constexpr duration max_response_time = std::chrono::minutes(1);
constexpr duration readiness_period = std::chrono::milliseconds(500);
constexpr duration readiness_timeout = std::chrono::seconds(1);

errc code_of(const result<http_response>& response) {
  if (!response) return response.error().code;
  switch (response->status) {
    case 429: return errc::rate_limited;
    case 504: return errc::deadline_exceeded;
    default: break;
  }
  if (response->status < 400) return errc::none;
  return response->status < 500 ? errc::bad_input : errc::unavailable;
}

// 0 for a node that the workload has named itself.
std::uint32_t number_of_node(const std::string& name) {
  std::uint32_t number = 0;
  if (name.starts_with('n')) std::from_chars(name.data() + 1, name.data() + name.size(), number);
  return number;
}

void replace_field(http_fields& fields, const std::string& name, std::string value) {
  std::erase_if(fields, [&](const auto& field) { return field.first == name; });
  fields.emplace_back(name, std::move(value));
}

void apply_faults(http_request& sent, const planned_request& planned, std::uint64_t number) {
  if (planned.is_impatient) {
    const auto milliseconds =
        std::max<duration::rep>(1, planned.deadline / std::chrono::milliseconds(1));
    replace_field(sent.parameters, "deadline_ms", std::to_string(milliseconds));
  }
  if (planned.is_poisoned) {
    replace_field(sent.headers, "traceparent",
                  fmt::format("00-{0:016x}{1:016x}-{1:016x}-00", detail::poisoned_trace, number));
  }
}

}  // namespace

workload_plan plan_of(const scenario& played) {
  workload_plan plan{.nodes = {},
                     .rate = played.load.rate,
                     .deadline = played.load.deadline,
                     .time = played.before + played.during + played.after};
  for (std::uint32_t number = 1; number <= played.nodes; ++number)
    plan.nodes.push_back(concat({"n", std::to_string(number)}));
  for (const auto& [key, value] : played.overrides) plan.config[key] = value;
  return plan;
}

workload_plan plan_of(const scenario& played, world& target) {
  workload_plan plan = plan_of(played);
  plan.ledger = std::make_shared<history_ledger>(target.history());
  return plan;
}

const std::string& drilled_node(const workload_plan& plan, std::uint64_t seed) {
  return plan.nodes[seeded_rng(seed, "operator").below(plan.nodes.size())];
}

void http_clients::request(const std::string& node, const http_request& sent,
                           std::move_only_function<void(result<http_response>)> done) {
  send_(node, sent,
        [this, lifetime = std::weak_ptr(lifetime_),
         done = copyable(std::move(done))](result<http_response> response) {
          if (lifetime.expired()) return;
          --open_requests_;
          if (done) call_program(false, [&] { done(std::move(response)); });
        });
  ++open_requests_;  // Not before, because the name of the node may be rejected.
}

result<http_response> http_clients::request(const std::string& node, const http_request& sent) {
  wait(duration{0});
  const auto response = std::make_shared<std::optional<result<http_response>>>();
  request(node, sent, [response](result<http_response> got) { *response = std::move(got); });
  const time_point end = world_.clock().now() + max_response_time;
  while (!*response && world_.clock().now() < end) wait(std::chrono::milliseconds(2));
  return response->value_or(error{errc::deadline_exceeded, "the node is stuck"});
}

void http_clients::wait(time_limit time) {
  if (!may_wait_) throw std::logic_error("only a rule or a drill can wait; pass a callback here");
  world_.clock().run_until(world_.clock().now() + time.value);
}

void http_clients::check_not_started() const {
  if (end_) throw std::logic_error("loads, actions and rules are added before the scenario begins");
}

void http_clients::load(const std::string& node, service_load<http_request, http_response> added) {
  check_not_started();
  if (!(added.rate > 0) || !added.request)
    throw std::invalid_argument("a load needs `request`, and a rate above 0");
  added.deadline = std::min<duration>(added.deadline, std::chrono::years(1));
  const rng random(seeded_rng(seed_, concat({"clients ", std::to_string(loads_.size())}))());
  loads_.push_back({node, std::move(added), random});
}

void http_clients::at(duration time, std::move_only_function<void()> action) {
  check_not_started();
  if (!action) throw std::invalid_argument("the action is empty");
  actions_.emplace_back(time, std::move(action));
}

void http_clients::require(const std::string& rule, std::move_only_function<bool()> holds) {
  check_not_started();
  if (!holds) throw std::invalid_argument("the check of a rule is empty");
  rules_.emplace_back(rule, std::move(holds));
}

void http_clients::violate(const std::string& rule) {
  std::vector<violation>& known = world_.history().violations;
  if (known.size() < 20 && std::ranges::count(known, rule, &violation::text) == 0)
    known.push_back({invariant_, rule});
}

void http_clients::call_program(bool may_wait, const std::function<void()>& call) {
  const bool outer = std::exchange(may_wait_, may_wait);
  try {
    call();
  } catch (...) {
    violate(text_of(std::current_exception()));
  }
  may_wait_ = outer;
}

void http_clients::await_members(const workload_definition& definition, const workload_plan& plan) {
  if (!has_module(definition.modules, "cluster")) return;
  const auto sees_all = [&](const std::string& node) {
    const result<http_response> view = request(node, {.path = "/v1/cluster"});
    if (!view || view->status != 200) return false;
    const nlohmann::json members = nlohmann::json::parse(view->body).at("members");
    const auto is_up = [](const nlohmann::json& member) { return member.at("state") == "up"; };
    return std::ranges::count_if(members, is_up) == std::ssize(plan.nodes);
  };
  may_wait_ = true;
  const time_point end = world_.clock().now() + max_response_time;
  while (!std::ranges::all_of(plan.nodes, sees_all)) {
    if (world_.clock().now() > end) throw std::runtime_error("the nodes do not form a cluster");
    wait(std::chrono::milliseconds(100));
  }
  may_wait_ = false;
}

void http_clients::start(duration time, std::uint64_t last_request) {
  const time_point now = world_.clock().now();
  end_ = now + time;
  last_request_ = last_request;
  for (auto& [moment, action] : actions_) {
    if (moment >= time) continue;
    world_.clock().call_at(now + moment, [this, &planned = action, due = now + moment] {
      if (due < end_) call_program(false, std::ref(planned));
    });
  }
  for (running_load& source : loads_) send_after(source, now, 1);
}

void http_clients::watch_readiness(const scenario& played) {
  if (played.callers.invariants.empty()) return;
  for (std::uint32_t node = 1; node <= played.nodes; ++node) ask_readiness(node);
}

void http_clients::ask_readiness(std::uint32_t node) {
  const time_point now = world_.clock().now();
  if (now >= end_) return;
  const std::size_t index = world_.history().readiness.size();
  world_.history().readiness.push_back({node, now});
  request(concat({"n", std::to_string(node)}), {.path = "/health/ready"},
          [this, index, now](const result<http_response>& response) {
            if (index >= world_.history().readiness.size()) return;  // The run has been evaluated.
            world_.history().readiness[index].ready =
                response && response->status == 200 &&
                world_.clock().now() - now <= readiness_timeout;
          });
  world_.clock().call_at(now + readiness_period, [this, node] { ask_readiness(node); });
}

// The times do not depend on when the previous request was really sent.
void http_clients::send_after(running_load& source, time_point previous, double rate_factor) {
  const duration mean{static_cast<duration::rep>(1e9 / (source.plan.rate * rate_factor))};
  const time_point next = previous + source.random.exponential(mean);
  if (next >= end_) return;
  world_.clock().call_at(next, [this, &source, next] {
    if (next >= end_ || (last_request_ > 0 && world_.history().requests.size() >= last_request_))
      return;
    const planned_request planned =
        world_.faults().plan_request(number_of_node(source.node), source.plan.deadline);
    call_program(false, [&] { send(source, next, planned); });
    send_after(source, next, planned.rate_factor);
  });
}

void http_clients::send(running_load& source, time_point intended, const planned_request& planned) {
  http_request sent = source.plan.request(source.random);
  const std::size_t index = world_.history().requests.size();
  request_record& record = world_.history().requests.emplace_back();
  record.number = index + 1;
  record.intended = intended;
  record.sent = world_.clock().now();
  record.deadline = intended + planned.deadline;
  record.node = planned.node.node;
  record.impatient = planned.is_impatient;
  record.poisoned = planned.is_poisoned;
  apply_faults(sent, planned, record.number);
  request(source.node, sent, [this, &source, sent, index](const result<http_response>& response) {
    if (index >= world_.history().requests.size()) return;  // The run has been evaluated.
    request_record& ended = world_.history().requests[index];
    ++ended.answer_count;
    ended.answered = world_.clock().now();
    ended.code = code_of(response);
    if (!source.plan.on_response) return;
    world_.history().current_request = ended.number;
    call_program(false, [&] { source.plan.on_response(sent, response); });
    world_.history().current_request = 0;
  });
}

void http_clients::stop() {
  run_clock& clock = world_.clock();
  end_ = clock.now();
  for (const time_point end = clock.now() + max_response_time;
       open_requests_ > 0 && clock.now() < end;)
    clock.run_until(clock.now() + std::chrono::milliseconds(100));
}

void http_clients::check_rules() {
  // Each check of a run without requests would pass.
  if (world_.history().requests.empty()) violate("the workload sends requests");
  for (auto& rule : rules_) {
    call_program(true, [&] {
      if (!rule.second()) violate(rule.first);
    });
  }
}

void http_clients::drill(const std::string& name,
                         const std::function<void(scenario_clients&, const std::string&)>& play,
                         const std::string& node) {
  invariant_ = concat({"drill_", name});
  call_program(true, [&] { play(*this, node); });
}

}  // namespace troupe::chaos
