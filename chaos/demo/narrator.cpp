#include "chaos/demo/narrator.hpp"

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include <ostream>

#include "chaos/demo/shop.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"

namespace troupe::chaos {

void narrator::start(process_world& world) {
  world_ = &world;
  origin_ = world.clock().now();
  const auto begin_of = [this](const std::string& name) {
    const auto fault = std::ranges::find(played_.faults, name, &fault_plan::name);
    if (fault == played_.faults.end()) throw std::logic_error("the demo lacks the fault " + name);
    return origin_ + played_.before + fault->from;
  };
  const time_point canary = origin_ + canary_time;
  acts_ = {{"Workers of pricing crash, one each second.", begin_of("workers"), begin_of("killed"),
            &narrator::describe_workers},
           {"The node n2 is killed, and later started again.", begin_of("killed"),
            begin_of("cut_off"), &narrator::describe_members},
           {"The node n3 is cut off from the others for a while.", begin_of("cut_off"),
            begin_of("segfault"), &narrator::describe_members},
           {"The isolated worker of labels has a segfault, an endless loop, and a leak.",
            begin_of("segfault"), canary, &narrator::describe_process},
           {"Version 2.0 of pricing, which has a bug, starts as a canary.", canary,
            origin_ + plan_of(played_).time, &narrator::describe_canary}};
  out_ << fmt::format("Callers send {:.0f} orders a second. Watch them at\n\n  {}\n\n",
                      played_.load.rate, world.page_address(1))
       << std::flush;
  proceed();
}

void narrator::proceed() {
  act& current = acts_.front();
  if (world_->clock().now() >= current.begin && !std::exchange(current.is_announced, true)) {
    out_ << fmt::format("{:3.0f} s  {}\n", seconds_of(current.begin - origin_),
                        current.announcement)
         << std::flush;
  }
  if (is_over(current)) {
    out_ << fmt::format("       {} {}\n", (this->*current.describe)(current),
                        describe_callers(current))
         << std::flush;
    acts_.pop_front();
  }
  if (acts_.empty()) return;
  if (open_polls_ == 0) {
    poll({.path = "/v1/cluster"}, &narrator::note_members);
    if (acts_.size() == 1) poll(rollout_query(), &narrator::note_rollout);
  }
  world_->clock().call_after(std::chrono::milliseconds(100), [this] { proceed(); });
}

void narrator::poll(const http_request& query, void (narrator::*note)(const nlohmann::json&)) {
  ++open_polls_;
  world_->request(front_node, query, [this, note](const result<http_response>& response) {
    --open_polls_;
    if (response && response->status == 200) (this->*note)(nlohmann::json::parse(response->body));
  });
}

void narrator::note_members(const nlohmann::json& view) {
  for (const nlohmann::json& member : view.at("members")) {
    const auto name = member.at("name").get<std::string>();
    const auto state = member.at("state").get<std::string>();
    std::string& known = states_.try_emplace(name, "up").first->second;
    if (std::exchange(known, state) != state)
      changes_.push_back({world_->clock().now(), name, state});
  }
}

void narrator::note_rollout(const nlohmann::json& status) {
  const nlohmann::json& service = status.at("services").at(0);
  const nlohmann::json& rollout = service.at("rollout");
  if (acts_.empty() || !rollback_.empty() || !rollout.is_object()) return;
  if (rollout.at("phase") != "rolled_back") return;
  act& canary = acts_.back();
  canary.end = std::min(canary.end, world_->clock().now());
  rollback_ = fmt::format("It was rolled back after {:.1f} s: {}.",
                          seconds_of(world_->clock().now() - canary.begin),
                          rollout.at("reason").get<std::string>());
}

// An act is reported when each of its orders has a response or is late.
bool narrator::is_over(const act& current) const {
  const time_point now = world_->clock().now();
  return now >= current.end &&
         std::ranges::none_of(world_->history().requests, [&](const request_record& order) {
           return order.intended < current.end && order.answer_count == 0 && order.deadline >= now;
         });
}

std::string narrator::describe_workers(const act& /*current*/) const {
  return concat({"Their ", describe_restarts("pricing", "crashes")});
}

std::string narrator::describe_process(const act& /*current*/) const {
  return concat({"Its ", describe_restarts("labels", "faults")});
}

std::string narrator::describe_restarts(std::string_view service, const char* faults) const {
  const std::string workers = concat({"/", service, "/workers/"});
  std::uint64_t crashes = 0;
  std::map<std::string, std::uint64_t> starts;
  for (const event_record& event : world_->history().events) {
    if (event.path.find(workers) == std::string::npos) continue;
    if (event.kind == event_record::event_kind::fault) ++crashes;
    if (event.kind == event_record::event_kind::started) starts[event.path] = event.incarnation;
  }
  std::uint64_t restarts = 0;
  for (const auto& [path, count] : starts) restarts += count - 1;
  return fmt::format("supervisor made {} restarts for {} {}.", restarts, crashes, faults);
}

std::string narrator::describe_members(const act& current) const {
  std::string course;
  std::string subject;
  for (const member_change& change : changes_) {
    if (change.time < current.begin || change.time >= current.end) continue;
    if (!course.empty()) course += ",";
    if (std::exchange(subject, change.member) != change.member) course += " " + change.member;
    course +=
        fmt::format(" {} after {:.1f} s", change.state, seconds_of(change.time - current.begin));
  }
  return concat({front_node, " saw", course.empty() ? " no change" : course, "."});
}

std::string narrator::describe_canary(const act& current) const {
  if (!rollback_.empty()) return rollback_;
  return fmt::format("It was not rolled back in {:.0f} s.",
                     seconds_of(current.end - current.begin));
}

std::string narrator::describe_callers(const act& current) const {
  std::uint64_t orders = 0;
  std::uint64_t good = 0;
  duration max_latency{0};
  for (const request_record& order : world_->history().requests) {
    if (order.intended < current.begin || order.intended >= current.end) continue;
    ++orders;
    if (!order.good()) continue;
    ++good;
    max_latency = std::max(max_latency, order.latency());
  }
  if (good == 0) return fmt::format("None of {} orders succeeded.", orders);
  return fmt::format("{} of {} orders succeeded, the slowest in {:.0f} ms.", good, orders,
                     1000 * seconds_of(max_latency));
}

}  // namespace troupe::chaos
