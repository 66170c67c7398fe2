#include "runtime/node/sla_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/blocking_query.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/spawn_on.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include "actors/sla/metric_sampler_actor.hpp"
#include "actors/sla/objective_monitor_actor.hpp"
#include "runtime/telemetry/metric_reader.hpp"

namespace troupe::detail {

namespace {

supervised_child sampler_child(const tree_parts& parts) {
  auto child = leaf_child(parts, "sampler", [parts](spawn_context& context) {
    auto read = [reader = std::make_shared<telemetry::metric_reader>(parts.readable_metrics)](
                    const objective& objective) { return reader->read(objective); };
    return spawn_on<actor_base<sla::metric_sampler_state>>(
        context, placement::detached, worker_thread::borrowed, read, context.environment->time);
  });
  child.publish = [objectives = parts.objectives](const caf::actor& handle) {
    objectives->set_sampler(caf::actor_cast<metric_sampler_actor>(handle));
  };
  return child;
}

std::string child_id_of(const objective& watched) { return "objective-" + watched.name; }

// A request that gets no response in time may still be executed. This entry then stands for its
// objective. It equals no valid one, so the next reload removes whatever monitor there is.
objective placeholder_for(const objective& watched) {
  objective out;
  out.name = watched.name;
  return out;
}

void log_change(const logger& log, const objective_status& status) {
  const std::array<log_field, 4> fields{
      log_field{"objective", status.definition.name},
      log_field{"state", std::string(to_string(status.state))},
      log_field{"silent", status.silent ? "yes" : "no"},
      log_field{"budget_spent", std::to_string(status.budget_spent)}};
  const bool good = status.state == objective_state::ok && !status.silent;
  log.write(good ? log_level::info : log_level::warn, "objective_changed", fields, {});
}

}  // namespace

supervised_child objective_child(const tree_parts& parts, const std::string& id,
                                 const objective& watched) {
  auto metrics =
      std::make_shared<sla::objective_metrics>(parts.node_metrics->registry(), watched.name);
  parts.series->add_user(watched.name, metrics);
  auto child = leaf_child(parts, id, [parts, metrics, watched](spawn_context& context) {
    const auto on_change = [log = parts.log](const objective_status& status) {
      log_change(log, status);
    };
    const auto publish = [objectives = parts.objectives](objective_status_ptr status) {
      objectives->publish(std::move(status));
    };
    return spawn_worker<actor_base<sla::objective_monitor_state>>(
        context, placement::pool,
        sla::objective_monitor_state::dependencies{
            .monitor = context.heir.get<sla::objective_monitor>(watched),
            .metrics = metrics,
            .publish = publish,
            .on_change = on_change,
            .time = context.environment->time});
  });
  child.publish = [objectives = parts.objectives, watched](const caf::actor& handle) {
    objectives->set_monitor({watched, caf::actor_cast<objective_monitor_actor>(handle)});
  };
  return child;
}

supervised_child sla_branch(const tree_parts& parts, std::vector<supervised_child> monitors) {
  supervisor_plan plan{leaf_rules(parts, strategy::one_for_one), std::move(monitors), {}};
  plan.children.push_back(sampler_child(parts));
  for (const auto& watched : parts.settings.objectives) {
    plan.children.push_back(objective_child(parts, child_id_of(watched), watched));
  }
  auto child = supervisor_child("sla", std::move(plan));
  child.publish = [objectives = parts.objectives](const caf::actor& handle) {
    objectives->set_supervisor(handle);
  };
  return child;
}

error replace_objectives(const tree_parts& parts, const running_actors& actors,
                         std::vector<objective>& running, const std::vector<objective>& wanted) {
  if (running == wanted) return {};
  const auto supervisor = parts.objectives->supervisor();
  if (!supervisor) return {errc::unavailable, "the supervisor of the objectives does not run"};
  const auto timeout = parts.settings.supervision.shutdown_time + query_timeout;
  // The child may be missing, or be left from an attempt whose response came too late.
  const auto remove = [&](const objective& watched) {
    const auto stopped = query<caf::atom_value>(
        actors, supervisor, timeout, supervision::stop_atom::value, child_id_of(watched));
    return stopped || stopped.error().code == errc::bad_input ? error{} : stopped.error();
  };
  for (const auto& old : std::vector(running)) {
    if (std::ranges::find(wanted, old) != wanted.end()) continue;
    if (auto problem = remove(old)) {
      std::ranges::replace(running, old, placeholder_for(old));
      return problem;
    }
    parts.objectives->remove(old.name);
    sla::objective_metrics(parts.node_metrics->registry(), old.name).clear();
    std::erase(running, old);
  }
  for (const auto& added : wanted) {
    if (std::ranges::find(running, added) != running.end()) continue;
    if (auto problem = remove(added)) return problem;
    const auto path = query<std::string>(
        actors, supervisor, timeout,
        supervision::start_child{objective_child(parts, child_id_of(added), added)});
    running.push_back(path ? added : placeholder_for(added));
    if (!path) return path.error();
  }
  return {};
}

}  // namespace troupe::detail
