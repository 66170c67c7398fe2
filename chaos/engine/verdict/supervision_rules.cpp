#include "chaos/engine/verdict/supervision_rules.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace troupe::chaos {

namespace {

using kind = event_record::event_kind;

std::string_view parent_of(std::string_view path) {
  const auto cut = path.rfind('/');
  return cut == path.npos ? std::string_view() : path.substr(0, cut);
}

/// Checks one node from a start to its end.
class tree_checker {
 public:
  tree_checker(std::uint32_t node, const options& settings, const tree_shape& shape,
               violation_list& violations)
      : node_(node), settings_(settings), shape_(shape), violations_(violations) {}

  void check(const event_record& event) {
    switch (event.kind) {
      case kind::started: return started(event);
      case kind::start_failed: return died(event);
      case kind::ended: return ended(event);
      case kind::gave_up: return gave_up(event);
      default: return;
    }
  }

 private:
  struct window {
    std::deque<time_point> deaths;
    bool exhausted = false;  // one death too many: no child may be restarted
  };

  [[nodiscard]] bool supervises_workers(std::string_view path) const {
    return path == "sla" || (shape_.supervises_workers && shape_.supervises_workers(path));
  }
  [[nodiscard]] bool restarts_later_siblings(std::string_view path) const {
    return path.empty() || (shape_.restarts_later_siblings && shape_.restarts_later_siblings(path));
  }

  [[nodiscard]] std::string name(std::string_view path) const {
    return concat({"n", std::to_string(node_), "/", path});
  }

  void started(const event_record& event) {
    auto& incarnation = incarnations_[event.path];
    if (event.incarnation <= incarnation) {
      violations_.add("lives_count_on", concat({name(event.path), " is started as life ",
                                                std::to_string(event.incarnation), " after life ",
                                                std::to_string(incarnation)}));
    }
    incarnation = event.incarnation;
    const std::string parent(parent_of(event.path));
    const auto found = windows_.find(parent);
    if (found != windows_.end() && found->second.exhausted) {
      violations_.add(
          "restart_intensity",
          concat({name(event.path), " is started again, though its supervisor has seen ",
                  std::to_string(found->second.deaths.size()), " deaths in its period"}));
      windows_.erase(found);
    }
    if (restarts_later_siblings(parent)) check_order(event, parent);
    // On real threads, a supervisor may start its children before its own start is reported. By
    // then, the last starts of an orphan of the same path must not count.
    if (!orphans_.contains(parent)) running_.insert(event.path);
    orphans_.erase(event.path);
    // Orphans of the previous incarnation may have started children while they ended.
    forget_below(event.path);
  }

  // If this is a supervisor, its next incarnation counts restarts from 0, and the ends of its
  // children were not reported.
  void forget_below(const std::string& path) {
    const auto below = concat({path, "/"});
    std::erase_if(running_, [&](const auto& running) { return running.starts_with(below); });
    windows_.erase(path);
  }

  void check_order(const event_record& event, const std::string& parent) {
    auto& order = start_orders_[parent];
    const auto position = std::ranges::find(order, event.path);
    if (position == order.end()) {
      order.push_back(event.path);
      return;
    }
    const auto running_sibling = std::find_if(
        position + 1, order.end(), [&](const auto& sibling) { return running_.contains(sibling); });
    if (running_sibling == order.end()) return;
    violations_.add("start_order", concat({name(event.path), " is started again while ",
                                           *running_sibling, " runs, which depends on it"}));
  }

  void ended(const event_record& event) {
    running_.erase(event.path);
    forget_below(event.path);
    for (const auto& [supervisor, order] : start_orders_) {
      if (supervisor.starts_with(event.path + "/")) orphans_.insert(supervisor);
    }
    if (!event.orderly) died(event);
  }

  void died(const event_record& event) {
    const std::string parent(parent_of(event.path));
    if (!supervises_workers(parent)) return;
    auto& recent = windows_[parent];
    recent.deaths.push_back(event.node_time);
    while (recent.deaths.front() < event.node_time - settings_.supervision.period) {
      recent.deaths.pop_front();
    }
    recent.exhausted =
        recent.exhausted || recent.deaths.size() > settings_.supervision.max_restarts;
  }

  void gave_up(const event_record& event) {
    const auto found = windows_.find(event.path);
    const auto deaths = found == windows_.end() ? 0 : found->second.deaths.size();
    if (supervises_workers(event.path) && deaths <= settings_.supervision.max_restarts) {
      violations_.add("restart_intensity",
                      concat({name(event.path), " gave up after only ", std::to_string(deaths),
                              " deaths in its period"}));
    }
    windows_.erase(event.path);
  }

  std::uint32_t node_;
  const options& settings_;
  const tree_shape& shape_;
  violation_list& violations_;
  std::map<std::string, std::uint64_t> incarnations_;
  std::map<std::string, window> windows_;  // by supervisor
  // By supervisor: its children in the order of their first start.
  std::map<std::string, std::vector<std::string>> start_orders_;
  std::set<std::string> running_;
  std::set<std::string> orphans_;  // supervisors below one that has ended, until they start again
};

}  // namespace

void check_supervision(const run_history& history, const options& settings, const tree_shape& shape,
                       violation_list& violations) {
  // One checker for each start of each node.
  std::map<std::pair<std::uint32_t, std::uint64_t>, tree_checker> nodes;
  for (const auto& event : history.events) {
    const bool concerns_actor = event.kind == kind::started || event.kind == kind::start_failed ||
                                event.kind == kind::ended || event.kind == kind::gave_up;
    if (!concerns_actor) continue;
    nodes.try_emplace({event.node, event.node_start}, event.node, settings, shape, violations)
        .first->second.check(event);
  }
}

}  // namespace troupe::chaos
