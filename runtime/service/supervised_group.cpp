#include "runtime/service/supervised_group.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/external_request.hpp>

#include <algorithm>
#include <cctype>
#include <limits>
#include <stdexcept>
#include <utility>

#include "runtime/config/service_keys.hpp"
#include "runtime/service/periodic_task_actor.hpp"
#include "runtime/service/service_branch.hpp"

namespace troupe::detail {

namespace {

constexpr duration start_timeout = std::chrono::seconds(10);

node_lifecycle::permit enter_or_throw(const service_host& host) {
  if (const auto problem = host.check_blocking()) throw std::logic_error(problem.text);
  auto permit = host.enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  return *std::move(permit);
}

bool is_name_letter(char letter) {
  return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' || letter == '_';
}

strategy strategy_of(group_strategy chosen) {
  switch (chosen) {
    case group_strategy::one_for_one: return strategy::one_for_one;
    case group_strategy::one_for_all: return strategy::one_for_all;
    case group_strategy::rest_for_one: return strategy::rest_for_one;
  }
  return strategy::one_for_one;
}

void apply_settings(const std::vector<service_setting>& settings, service_definition& definition) {
  for (const auto& setting : settings) {
    if (setting.service != definition.name) continue;
    if (const auto problem = apply_setting(setting, definition.options)) {
      throw std::invalid_argument(setting.origin + ": services." + setting.service + "." +
                                  setting.key + ": " + *problem);
    }
  }
}

// A member that gives up is started again after a growing pause, so that one broken member neither
// keeps the node busy nor ends it.
supervision::backoff member_backoff() {
  return {.base = std::chrono::milliseconds(100),
          .max = std::chrono::seconds(10),
          .after_failed_start = std::chrono::milliseconds(100)};
}

// Sends an order to an actor and waits until it has been executed. Returns the error of the response.
// The caller holds a permit of the host.
template <class... Content>
error send_order(service_host& host, const caf::actor& actor, Content... content) {
  if (!actor) return {errc::unavailable, "its supervisor does not run"};
  const auto outcome = std::make_shared<awaited_value<error>>();
  const auto finish = [outcome](caf::type_erased_tuple* response) {
    const bool lost = response == nullptr;
    if (!lost && response->match_elements<caf::error>()) {
      return outcome->set(to_error(response->get_as<caf::error>(0)));
    }
    outcome->set(lost ? error{errc::unavailable, "its supervisor has ended"} : error{});
  };
  send_request(host.system(), actor, finish, std::move(content)...);
  auto response = wait_for(host, *outcome, host.now() + start_timeout);
  return response ? *std::move(response) : error{errc::unavailable, "its supervisor is stuck"};
}

}  // namespace

std::shared_ptr<supervised_group> make_root_group(std::shared_ptr<service_host> host) {
  const supervisor_spec rules{.restart_strategy = strategy::simple_one_for_one,
                              .max_restarts = std::numeric_limits<std::uint32_t>::max(),
                              .period = std::chrono::seconds(1),
                              .shutdown_on = {}};
  return std::make_shared<supervised_group>("services", rules,
                                            service_environment{.host = std::move(host)});
}

supervised_child supervised_group::supervisor() const {
  supervisor_plan plan{rules_, {}, {}};
  {
    const std::lock_guard hold(lock_);
    for (const auto& [name, each] : members_) {
      plan.children.push_back(each.group ? each.group->supervisor() : each.child);
    }
  }
  auto child = supervisor_child(path_.substr(path_.rfind('/') + 1), std::move(plan));
  child.spec.restart_backoff = member_backoff();
  child.publish = [slot = supervisor_, started = started_](const caf::actor& handle) {
    slot->set(handle);
    started->set({});
  };
  return child;
}

// The name is taken from now on, so that two threads cannot add the same one.
void supervised_group::reserve(const std::string& name) {
  if (name.empty() || name.size() > 100 || !std::ranges::all_of(name, is_name_letter)) {
    throw std::invalid_argument("'" + name +
                                "' cannot be a name in the supervision tree: use letters, digits, "
                                "'-' and '_', at most 100");
  }
  const std::lock_guard hold(lock_);
  if (!members_.try_emplace(name).second) {
    throw std::invalid_argument("there is already a member '" + name + "' in " + path_);
  }
}

void supervised_group::start(member added, const start_outcome& outcome) {
  const auto child = added.group ? added.group->supervisor() : added.child;
  const auto name = child.spec.id;
  {
    const std::lock_guard hold(lock_);
    members_[name] = std::move(added);
  }
  auto& host = *environment_.host;
  auto problem = send_order(host, supervisor_->get(), supervision::start_child{child});
  if (!problem) {
    auto started = wait_for(host, outcome, host.now() + start_timeout);
    problem = started ? *std::move(started) : error{errc::deadline_exceeded, "it takes too long"};
  }
  if (!problem) return;
  if (stop_member(name)) {  // its supervisor does not run, so there is nothing to stop
    const std::lock_guard hold(lock_);
    members_.erase(name);
  }
  throw std::runtime_error(path_ + "/" + name + " did not start: " + problem.text);
}

// It must be there already, so fallbacks cannot form a circle.
std::shared_ptr<service_client> supervised_group::fallback_service_of(
    const service_definition& definition) const {
  const auto& name = definition.options.fallback.service;
  if (!name) return nullptr;
  const auto problem = [&](const std::string& text) {
    return std::invalid_argument("options of the service '" + definition.name +
                                 "': fallback.service: " + text);
  };
  const auto& [request, response] = definition.codecs;
  if (request.type == nullptr) throw problem("a keyed service or a singleton can have none");
  const std::lock_guard hold(lock_);
  const auto found = members_.find(*name);
  if (found == members_.end() || !found->second.client) {
    throw problem("there is no service '" + *name + "' in " + path_ + "; add it first");
  }
  const auto& other = found->second.codecs;
  if (other.request.type == nullptr || *other.request.type != *request.type ||
      *other.response.type != *response.type) {
    throw problem("'" + *name + "' has other types for its request or its response");
  }
  return found->second.client;
}

std::shared_ptr<service_client> supervised_group::add_service(service_definition definition) {
  auto& host = *environment_.host;
  const auto permit = enter_or_throw(host);
  const auto path = path_ + "/" + definition.name;
  const auto& parts = host.parts();
  apply_settings(parts.settings.services, definition);
  if (const auto problem = check(definition.options)) {
    throw std::invalid_argument("options of the service '" + definition.name +
                                "': " + problem.text);
  }
  const bool is_direct = definition.options.direct;
  const auto policies =
      make_policies(path, definition, environment_.host, fallback_service_of(definition));
  const service_connections connections{.path = path,
                                        .host = environment_.host,
                                        .router = std::make_shared<actor_slot>(),
                                        .chain = policies.chain,
                                        .started = std::make_shared<start_outcome>()};
  const bool has_objective = definition.options.objective.latency > duration{0};
  auto child = service_child(parts, definition, connections);
  if (!is_direct) child.spec.restart_backoff = member_backoff();
  const auto& options = definition.options;
  const std::uint64_t running = options.blocking ? 1 : options.concurrent;
  auto client = std::make_shared<routed_service_client>(routed_service_client::dependencies{
      .name = path,
      .deadline = options.deadline,
      .work_id = definition.work_id,
      .cost = std::chrono::milliseconds(options.blocking ? 1 : 0),
      .hedges = options.retries.hedge_ratio > 0,
      .host = environment_.host,
      .router = connections.router,
      .open_in_node = environment_.open_requests,
      .max_open = running * options.workers + options.waiting_limit + policies.max_held,
      .log = parts.log,
      .metrics = policies.metrics,
      .cache = policies.cache,
      .fallback = policies.fallback});
  reserve(definition.name);
  start({.child = std::move(child),
         .actor = connections.router,
         .gate = policies.breaker,
         .objective = has_objective ? objective_name(path) : std::string{},
         .client = client,
         .codecs = definition.codecs},
        *connections.started);
  if (const auto& notify = environment_.observer->service_added) notify(path, definition, client);
  return client;
}

void supervised_group::every(duration period, const std::string& name, std::function<void()> task,
                             const task_options& options) {
  if (period <= duration{0}) throw std::invalid_argument("the period of a task must be above 0");
  const auto permit = enter_or_throw(*environment_.host);
  const auto& parts = environment_.host->parts();
  reserve(name);
  const auto started = std::make_shared<start_outcome>();
  const auto first_after = options.first_after > duration{0} ? options.first_after : period;
  auto child = leaf_child(
      parts, name,
      [period, first_after, task = std::move(task), started, log = parts.log,
       failures =
           &task_failures(*parts.readable_metrics, path_ + "/" + name)](spawn_context& context) {
        auto actor = spawn_worker<actor_base<periodic_task_state>>(
            context, placement::detached,
            periodic_task_state::dependencies{.period = period,
                                              .first_after = first_after,
                                              .task = task,
                                              .path = context.path,
                                              .log = log,
                                              .failures = failures,
                                              .time = context.environment->time});
        started->set({});
        return actor;
      },
      placement::none);
  start({.child = std::move(child)}, *started);
}

std::shared_ptr<supervised_group> supervised_group::add_group(const std::string& name,
                                                              const group_options& options) {
  if (options.period <= duration{0}) {
    throw std::invalid_argument("the period of a group must be above 0");
  }
  const auto permit = enter_or_throw(*environment_.host);
  reserve(name);
  const supervisor_spec rules{.restart_strategy = strategy_of(options.strategy),
                              .max_restarts = options.max_restarts,
                              .period = options.period,
                              .shutdown_on = {}};
  auto added = std::make_shared<supervised_group>(path_ + "/" + name, rules, environment_);
  start({.group = added}, *added->started_);
  return added;
}

void supervised_group::add_actor(supervised_child child, const std::shared_ptr<actor_slot>& slot) {
  const auto permit = enter_or_throw(*environment_.host);
  const auto name = child.spec.id;
  reserve(name);
  const auto started = std::make_shared<start_outcome>();
  child.publish = [slot](const caf::actor& handle) { slot->set(handle); };
  child.spawn = [spawn = std::move(child.spawn), started](spawn_context& context) {
    try {
      auto actor = spawn(context);
      if (!actor) throw std::runtime_error("the spawn function returned no actor");
      started->set({});
      return actor;
    } catch (...) {
      started->set({errc::crashed, text_of(std::current_exception())});
      throw;
    }
  };
  start({.child = std::move(child), .actor = slot}, *started);
}

// Returns an error if the supervisor did not execute the order. The member then stays as it is.
error supervised_group::stop_member(const std::string& name) {
  auto& host = *environment_.host;
  auto problem = send_order(host, supervisor_->get(), supervision::stop_atom::value, name);
  // The supervisor does not know actors that have ended for good.
  if (problem && problem.code != errc::bad_input) return problem;
  member removed;
  {
    const std::lock_guard hold(lock_);
    const auto found = members_.find(name);
    if (found == members_.end()) return {};
    removed = std::move(found->second);
    members_.erase(found);
  }
  removed.release(host.parts().objectives.get());
  return {};
}

void supervised_group::member::release(objective_registry* objectives) const {
  if (actor) actor->set(nullptr);
  if (objectives != nullptr && !objective.empty()) objectives->remove(objective);
  if (group) group->release(objectives);
}

void supervised_group::remove(const std::string& name) {
  const auto permit = enter_or_throw(*environment_.host);
  {
    const std::lock_guard hold(lock_);
    if (!members_.contains(name)) {
      throw std::invalid_argument("there is no member '" + name + "' in " + path_);
    }
  }
  if (const auto problem = stop_member(name)) throw std::runtime_error(problem.text);
  if (const auto& notify = environment_.observer->member_removed) notify(path_ + "/" + name);
}

void supervised_group::visit_breakers(
    const std::function<void(const std::string&, breaker_gate&)>& visit) const {
  const std::lock_guard hold(lock_);
  for (const auto& [name, each] : members_) {
    if (each.gate) visit(path_ + "/" + name, *each.gate);
    if (each.group) each.group->visit_breakers(visit);
  }
}

void supervised_group::release(objective_registry* objectives) {
  const std::lock_guard hold(lock_);
  supervisor_->set(nullptr);
  for (const auto& [name, each] : members_) each.release(objectives);
}

}  // namespace troupe::detail
