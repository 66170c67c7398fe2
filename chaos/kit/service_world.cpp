#include "chaos/kit/service_world.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/simulator/attempt_counts.hpp"

namespace troupe::detail {

namespace {

constexpr std::size_t max_violations = 20;
constexpr duration stop_timeout = std::chrono::seconds(60);

chaos::fault_plan read_fault(const std::string& fault, const std::string& settings) {
  const auto text =
      "about: a simulation\nnodes: 32\ntime: {before: 0s, during: 24h, after: 0s}\nfaults: "
      "[{fault: " +
      fault + (settings.empty() ? "" : ", ") + settings + "}]\n";
  auto read = chaos::read_scenario(text, "fault '" + fault + "'");
  if (!read) throw std::invalid_argument(read.error().text);
  return std::move(read->faults.front());
}

}  // namespace

service_world::service_world(const simulation_options& options)
    : faulty_world(options.seed, chaos::threading::single),
      options_(options),
      sim_(options.seed),
      actors_before_(sim_.system().registry().running()),
      actors_(*this) {
  report_.seed = options.seed;
}

service_world::~service_world() {
  recorder().remove_listeners();
  faults().switch_all_off();
  nodes_.clear();
  // Only leaked actors are still running. They use this world, and CAF waits for all actors.
  actors_.kill_all();
  sim_.settle();
}

group& service_world::services_of(const std::string& name) {
  const auto [entry, is_new] =
      numbers_.try_emplace(name, static_cast<std::uint32_t>(nodes_.size() + 1));
  if (is_new) {
    nodes_.push_back(std::make_unique<chaos::service_node>(
        entry->second, chaos::service_node_environment{.settings = options_.settings,
                                                       .seed = options_.seed,
                                                       .sim = sim_,
                                                       .world = *this,
                                                       .actors = actors_}));
    nodes_.back()->start();
  }
  return nodes_[entry->second - 1]->services();
}

void service_world::inject(const std::string& fault, const std::string& settings) {
  check_not_started();
  auto plan = read_fault(fault, settings);
  const auto has_same_name = [&](const auto& other) { return other.name == plan.name; };
  if (std::ranges::any_of(scenario_.faults, has_same_name)) {
    throw std::invalid_argument("there are two faults named '" + plan.name +
                                "': give one of them a name, for example \"name: second\"");
  }
  if (plan.family->scope == chaos::fault_scope::links) {
    throw std::invalid_argument(
        "fault '" + fault + "': the nodes of this simulation have no links that it could affect");
  }
  scenario_.faults.push_back(std::move(plan));
}

void service_world::add_faults(const chaos::scenario& scenario) {
  for (auto plan : scenario.faults) {
    if (plan.family->scope == chaos::fault_scope::links) continue;
    if (plan.after.empty()) plan.from += scenario.before;  // otherwise it counts from the cause
    plan.until += scenario.before;
    scenario_.faults.push_back(std::move(plan));
  }
}

void service_world::violate(const std::string& rule) {
  auto& violations = report_.violations;
  const bool is_known = std::ranges::find(violations, rule) != violations.end();
  if (!is_known && violations.size() < max_violations) violations.push_back(rule);
}

std::vector<chaos::fault_target> service_world::existing_targets() const {
  std::vector<chaos::fault_target> out;
  for (std::uint32_t number = 1; number <= nodes_.size(); ++number) {
    if (nodes_[number - 1]->is_running()) {
      out.push_back({number, "", chaos::actor_kind::supervisor});
    }
  }
  std::ranges::move(actors_.targets(), std::back_inserter(out));
  return out;
}

void service_world::send_next(const any_load& load, rng& random, time_point end) {
  const auto mean = duration{static_cast<duration::rep>(1e9 / load.rate)};
  const auto time = sim_.now() + random.exponential(mean);
  if (time >= end) return;
  sim_.call_at(time, [this, &load, &random, end] {
    send(load, load.request(random));
    send_next(load, random, end);
  });
}

void service_world::send(const any_load& load, any_value request) {
  const auto number = responses_.size();
  responses_.push_back(0);
  const auto on_response = [this, &load, number, request](any_result response) {
    ++responses_[number];
    sim_.log().add_to_hash(number);
    if (!response) ++report_.errors[std::string(to_string(response.error().code))];
    if (!load.on_response) return;
    try {
      load.on_response(request, response);
    } catch (const std::exception& thrown) {
      violate(std::string("on_response threw: ") + thrown.what());
    }
  };
  load.client->send({.content = request, .deadline = load.client->now() + load.deadline},
                    on_response);
}

// The routers respond by the deadline. A node that is down or paused may take longer, and so may work
// for which no caller waits. The rules of
// the program are checked after this, and they may call the services of all nodes.
void service_world::wait_for_responses_and_nodes() {
  constexpr duration max_delay = std::chrono::seconds(60);
  constexpr duration period = std::chrono::milliseconds(100);
  duration max_deadline{0};
  for (const auto& load : loads_) max_deadline = std::max(max_deadline, load.deadline);
  const auto end = sim_.now() + max_deadline + max_delay;
  const auto is_open = [](std::uint32_t count) { return count == 0; };
  const auto is_down = [](const auto& node) { return !node->is_running(); };
  while (sim_.now() < end &&
         (std::ranges::any_of(responses_, is_open) || std::ranges::any_of(nodes_, is_down) ||
          !actors_.held_resources().empty())) {
    sim_.run_until(sim_.now() + period);
  }
}

std::map<std::string, double> service_world::counters() const {
  std::map<std::string, double> out;
  for (const auto& node : nodes_) chaos::add_counters(node->metrics(), out);
  return out;
}

void service_world::stop_nodes() {
  for (const auto& node : nodes_) node->stop();
  sim_.run_until(sim_.now() + stop_timeout);
  if (sim_.system().registry().running() > actors_before_) {
    violate("no actor is left after all nodes have stopped");
  }
}

void service_world::count_events() {
  using kind = chaos::event_record::event_kind;
  for (const auto& event : history().events) {
    if (event.kind == kind::started && event.incarnation > 1) ++report_.restarts;
  }
  report_.requests = responses_.size();
  report_.unanswered = static_cast<std::uint64_t>(std::ranges::count(responses_, std::uint32_t{0}));
  report_.answered_twice = static_cast<std::uint64_t>(
      std::ranges::count_if(responses_, [](std::uint32_t count) { return count > 1; }));
  if (report_.unanswered + report_.answered_twice > 0)
    violate("each request has exactly one response");
}

simulation_report service_world::run(duration time) {
  report_.time = std::min(time, options_.max_time);
  std::erase_if(scenario_.faults, [this](const chaos::fault_plan& plan) {
    return options_.without_faults.contains(plan.name);
  });
  planned_faults_ = std::make_unique<chaos::schedule>(sim_, faults(), scenario_);
  const auto end = sim_.now() + report_.time;
  for (auto& [moment, action] : actions_) {
    if (moment < report_.time) sim_.call_at(sim_.now() + moment, action);
  }
  for (std::size_t i = 0; i < loads_.size(); ++i) {
    load_rngs_.emplace_back(supervision::seed_for(options_.seed, "load " + std::to_string(i)));
  }
  for (std::size_t i = 0; i < loads_.size(); ++i) send_next(loads_[i], load_rngs_[i], end);
  planned_faults_->start();
  sim_.run_until(end);
  planned_faults_->end_all();
  wait_for_responses_and_nodes();
  for (const auto& held : actors_.held_resources()) violate(held);
  if (std::ranges::any_of(nodes_, [](const auto& node) { return node->open_requests() > 0; })) {
    violate("no node counts requests as open that have a response");
  }
  for (const auto& [rule, holds] : rules_) {
    if (!holds()) violate(rule);
  }
  stop_nodes();
  report_.faults = planned_faults_->fired();
  count_events();
  report_.events = sim_.log().events();
  report_.hash = sim_.log().hash();
  return report_;
}

}  // namespace troupe::detail
