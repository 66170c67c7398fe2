#include "chaos/kit/rule_watch.hpp"

#include <troupe/support/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <ranges>

#include "chaos/kit/pending_work.hpp"
#include "chaos/kit/program_node.hpp"
#include "chaos/kit/simulated_client.hpp"

namespace troupe::chaos {
namespace {

constexpr duration health_period = std::chrono::seconds(4);
constexpr duration settle_period = std::chrono::seconds(2);
constexpr duration retention_period = std::chrono::minutes(1);
constexpr std::uint64_t max_series_of_actor = 10;  // in one metric

std::string complaint_in(const result<http_response>& page) {
  if (!page) return page.error().text;
  const auto report = nlohmann::json::parse(page->body, nullptr, false);
  if (!report.contains("components")) return page->body;
  for (const nlohmann::json& part : report.at("components")) {
    if (part.at("status") != "healthy") return part.dump();
  }
  return {};
}

/// Whether the worker that this fault has hit first has a sibling.
bool has_spare_worker(const run_history& history, const std::string& fault_name) {
  const auto hit = std::ranges::find_if(history.events, [&](const event_record& event) {
    return event.kind == event_record::event_kind::fault && event.text == fault_name;
  });
  if (hit == history.events.end()) return true;
  const std::string parent = hit->path.substr(0, hit->path.rfind('/') + 1);
  return std::ranges::any_of(history.events, [&](const event_record& event) {
    return event.node == hit->node && event.path.starts_with(parent) && event.path != hit->path;
  });
}

disturbance disturbance_of(const run_history& history, std::string_view family,
                           const std::string& fault_name) {
  const bool is_contained = family == "impatient_caller" ||
                            (family == "sick_worker" && has_spare_worker(history, fault_name));
  return is_contained ? disturbance::contained : disturbance::general;
}

bool is_fault_of_request(errc code) {
  return code == errc::bad_input || code == errc::too_large || code == errc::poisoned ||
         code == errc::cancelled;
}

}  // namespace

rule_watch::rule_watch(simulated_world& world, general_rule_options options, bool is_required)
    : world_(world), options_(std::move(options)) {
  evidence_.is_required = is_required;
  for (const std::string& name : options_.without) {
    if (std::ranges::count(general_rule_names, name) > 0) continue;
    throw std::invalid_argument(fmt::format("there is no general rule '{}'; the rules are {}", name,
                                            join(general_rule_names, ", ")));
  }
  for (const duration time : {options_.recovery_time, options_.settle_time, options_.retention}) {
    if (time < duration{0} || time > std::chrono::hours(48))
      throw std::invalid_argument("recovery_time, settle_time and retention are 0 to 48 hours");
  }
  if (!(options_.tolerated_fraction >= 0 && options_.tolerated_fraction <= 1))
    throw std::invalid_argument("tolerated_fraction is 0 to 1");
}

void rule_watch::disturb(disturbance kind, duration time) {
  const time_point now = world_.clock().now();
  evidence_.troubles.push_back({kind, now, detail::deadline_after(now, time)});
}

void rule_watch::count_run(const std::string& request, std::uint32_t max_runs) {
  rule_evidence::run_count& count = evidence_.runs[request];
  count = {count.runs + 1, std::max(count.max_runs, max_runs)};
}

void rule_watch::begin(time_point load_end) {
  first_size_ = measure_nodes();
  for (auto time = world_.clock().now() + health_period; time < load_end; time += health_period) {
    world_.clock().call_at(time, [this] {
      if (evidence_.is_required || !evidence_.calls.empty()) sample_health();
    });
  }
}

void rule_watch::add_response(std::size_t load, const request_record& request,
                              const error& problem) {
  if (request.poisoned || request.impatient || request.excused || is_fault_of_request(problem.code))
    return;
  evidence_.calls[load].push_back(
      {request.sent, request.answered,
       problem ? concat({to_string(problem.code), ": ", problem.text}) : ""});
}

rule_watch::node_size rule_watch::measure_nodes() const {
  node_size size{world_.actors_running(), {}};
  for (std::uint32_t number = 1; number <= world_.nodes(); ++number) {
    if (!world_.node(number).is_up()) continue;
    detail::node_core& core = world_.node(number).core();
    core.parts().series->sweep(core.tree().clock()->now());  // as a scrape does
    for (const auto& family : core.node_metrics().collect()) {
      std::uint64_t& series = size.series[family.name];
      series = std::max<std::uint64_t>(series, family.metric.size());
    }
  }
  return size;
}

// A node that responds late, as after a pause, was not healthy.
void rule_watch::sample_health() {
  const std::size_t index = evidence_.health.size();
  evidence_.health.push_back({world_.clock().now(), {}});
  for (std::uint32_t number = 1; number <= world_.nodes(); ++number) {
    send_http(world_.node(number).port(), {.path = "/health"},
              [this, index, number](const result<http_response>& page) {
                rule_evidence::health_sample& sample = evidence_.health[index];
                const bool is_late = world_.clock().now() > sample.time + settle_period;
                const std::string complaint = is_late ? "nothing in time" : complaint_in(page);
                if (!complaint.empty())
                  sample.complaint = fmt::format("n{} reports {}", number, complaint);
              });
  }
}

// A program with periodic work never comes to rest. So only a piece that stays for the whole second half is stuck.
void rule_watch::await_work() {
  const time_point half_time = world_.clock().now() + options_.settle_time / 2;
  detail::background_work lasting;
  for (duration waited{0}; waited <= options_.settle_time; waited += settle_period) {
    pass(settle_period);
    detail::background_work current = find_pending_work(world_);
    if (2 * waited > options_.settle_time) {
      std::erase_if(current.pending,
                    [&](const auto& piece) { return !lasting.pending.contains(piece.first); });
    }
    lasting = std::move(current);
    if (lasting.pending.empty() && lasting.next_timer > half_time) break;
  }
  evidence_.stuck = summary_of(lasting);
  evidence_.stray_actors = find_pending_work(world_).stray_actors;
  sample_health();
  pass(settle_period);
}

void rule_watch::settle() {
  const detail::background_work left_work = find_pending_work(world_);
  const bool has_work = !left_work.pending.empty() || !left_work.stray_actors.empty() ||
                        left_work.next_timer <= world_.clock().now() + options_.settle_time / 2;
  if (evidence_.is_required || has_work) await_work();

  const auto measure_leftovers = [this] {
    std::uint64_t most = evidence_.dead_rows = find_pending_work(world_).dead_rows;
    const node_size size = measure_nodes();
    const std::uint64_t explained =
        max_series_of_actor * (size.actors - std::min(size.actors, first_size_.actors));
    evidence_.added_series.clear();
    for (const auto& [metric, series] : size.series) {
      const std::uint64_t added = series - std::min(series, first_size_.series[metric] + explained);
      most = std::max(most, evidence_.added_series[metric] = added);
    }
    return most;
  };
  if (options_.without.contains("bounded_cost")) return;
  for (duration left = options_.retention;
       measure_leftovers() > tolerated_leftovers && left > duration{0}; left -= retention_period)
    pass(std::min(left, retention_period));
}

// A fault that ends a node stays on, although its trouble is over when the node is back.
void rule_watch::add_troubles_of_history() {
  using kind = event_record::event_kind;
  std::map<std::string, std::size_t> open;  // indexes of troubles, by fault or node
  const auto begin_trouble = [&](const std::string& name, time_point time) {
    if (families_[name] == "node_crash" || !open.emplace(name, evidence_.troubles.size()).second)
      return;
    evidence_.troubles.push_back(
        {disturbance_of(world_.history(), families_[name], name), time, world_.clock().now()});
  };
  const auto end_trouble = [&](const std::string& name, time_point time) {
    if (const auto ended = open.extract(name)) evidence_.troubles[ended.mapped()].end = time;
  };
  for (const event_record& event : world_.history().events) {
    switch (event.kind) {
      case kind::fault_on: begin_trouble(event.text, event.time); break;
      case kind::fault_off: end_trouble(event.text, event.time); break;
      case kind::node_stopping:
      case kind::node_down: begin_trouble(std::to_string(event.node), event.time); break;
      case kind::node_up: end_trouble(std::to_string(event.node), event.time); break;
      default: break;
    }
  }
}

std::vector<violation> rule_watch::evaluate() {
  add_troubles_of_history();
  // That fault doubles messages within a node, which no runtime could prevent.
  if (!std::ranges::contains(families_ | std::views::values, "duplication"))
    evidence_.repetitions = world_.clock().begun().repetitions();
  for (std::uint32_t number = 1; number <= world_.nodes(); ++number) {
    for (const auto& [event, lines] :
         dynamic_cast<program_node&>(world_.node(number)).all_warnings())
      evidence_.warnings[event] += lines;
  }
  return evaluate_general_rules(evidence_, world_.history().items, options_);
}

}  // namespace troupe::chaos
