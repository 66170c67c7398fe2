#include <troupe/module/actor_base.hpp>
#include <troupe/module/supervision.hpp>

#include <stdexcept>

#include "runtime/supervision/managed_supervisor.hpp"
#include "runtime/supervision/supervisor_state.hpp"

namespace troupe::supervision {

namespace {

using supervisor_actor = actor_base<supervisor_state>;

void check_or_throw(const supervisor_plan& plan) {
  const auto error = check(plan.rules, plan.child_specs());
  if (error) throw std::invalid_argument(error.text);
}

std::vector<child_listener> listeners_of(const supervisor_plan& plan,
                                         const spawn_context& context) {
  std::vector<child_listener> listeners;
  for (const auto& id : plan.listeners) {
    auto listener = context.sibling(id);
    if (!listener) throw std::runtime_error("the listener '" + id + "' does not run");
    listeners.push_back(caf::actor_cast<child_listener>(listener));
  }
  return listeners;
}

caf::actor spawn_below(const supervisor_plan& plan, spawn_context& context,
                       const std::function<bool(const std::string& id)>& is_withdrawn) {
  std::vector<child_listener> listeners = listeners_of(plan, context);
  auto heir = context.heir.get<supervisor_heir>();
  auto whole_plan = plan;
  std::erase_if(whole_plan.children, [&](const supervised_child& child) {
    return heir->removed_children.contains(child.spec.id);
  });
  const auto& added = heir->added_children;
  whole_plan.children.insert(whole_plan.children.end(), added.begin(), added.end());
  return caf::actor_cast<caf::actor>(
      context.system.spawn<supervisor_actor>(std::move(whole_plan),
                                             supervisor_context{.path = context.path,
                                                                .environment = context.environment,
                                                                .heir = std::move(heir),
                                                                .is_withdrawn = is_withdrawn},
                                             std::move(listeners)));
}

}  // namespace

std::string_view to_string(lifecycle_event::kind kind) noexcept {
  switch (kind) {
    case lifecycle_event::kind::started: return "child_started";
    case lifecycle_event::kind::start_failed: return "child_start_failed";
    case lifecycle_event::kind::ended: return "child_ended";
    case lifecycle_event::kind::gave_up: return "supervisor_gave_up";
    case lifecycle_event::kind::stopped: return "supervisor_stopped";
  }
  return "unknown";
}

void incarnation_counter::retire(const std::string& path) {
  constexpr std::size_t max_retired = 64;
  const std::lock_guard hold(lock_);
  retired_.push_back(path);
  if (retired_.size() <= max_retired) return;
  const std::string& oldest = retired_.front();
  constexpr char after_slash = '/' + 1;
  incarnations_.erase(oldest);
  incarnations_.erase(incarnations_.lower_bound(oldest + '/'),
                      incarnations_.lower_bound(oldest + after_slash));
  retired_.erase(retired_.begin());
}

std::vector<child_spec> supervisor_plan::child_specs() const {
  std::vector<child_spec> specs;
  specs.reserve(children.size());
  for (const auto& child : children) specs.push_back(child.spec);
  return specs;
}

supervised_child actor_child(std::string id, spawn_function spawn, placement runs_on) {
  supervised_child child;
  child.spec.id = std::move(id);
  child.spawn = std::move(spawn);
  child.runs_on = runs_on;
  return child;
}

supervised_child supervisor_child(std::string id, supervisor_plan plan) {
  return group_supervisor_child(std::move(id), std::move(plan), nullptr);
}

supervised_child group_supervisor_child(std::string id, supervisor_plan plan,
                                        std::function<bool(const std::string& id)> is_withdrawn) {
  check_or_throw(plan);
  supervised_child child;
  child.spec.id = std::move(id);
  child.spec.is_supervisor = true;
  child.spec.shutdown_time.reset();
  child.spawn = [plan = std::move(plan), is_withdrawn = std::move(is_withdrawn)](
                    spawn_context& context) { return spawn_below(plan, context, is_withdrawn); };
  return child;
}

caf::actor spawn_managed_supervisor(supervisor_plan plan, spawn_context& context,
                                    std::function<bool(const std::string& id)> is_optional) {
  std::vector<child_listener> listeners = listeners_of(plan, context);
  auto heir = context.heir.get<supervisor_heir>();
  heir->added_children.clear();
  std::set<std::string> planned;
  for (const supervised_child& child : plan.children) planned.insert(child.spec.id);
  std::erase_if(heir->children, [&](const auto& entry) { return !planned.contains(entry.first); });
  return caf::actor_cast<caf::actor>(context.system.spawn<supervisor_actor>(
      std::move(plan),
      supervisor_context{.path = context.path,
                         .environment = context.environment,
                         .heir = std::move(heir),
                         .is_optional = std::move(is_optional)},
      std::move(listeners)));
}

supervisor spawn_root(caf::actor_system& system, supervisor_plan plan,
                      tree_environment environment) {
  check_or_throw(plan);
  return system.spawn<supervisor_actor>(
      std::move(plan),
      supervisor_context{
          .path = "",
          .environment = std::make_shared<const tree_environment>(std::move(environment)),
          .heir = std::make_shared<supervisor_heir>()},
      std::vector<child_listener>{});
}

}  // namespace troupe::supervision
