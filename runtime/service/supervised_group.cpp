#include "runtime/service/supervised_group.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/module/spawn_on.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <limits>
#include <stdexcept>
#include <utility>

#include "runtime/service/applicable_options.hpp"
#include "runtime/service/calls/routed_versions.hpp"
#include "runtime/service/group_orders.hpp"
#include "runtime/service/keys/key_branch.hpp"
#include "runtime/service/keys/key_setup.hpp"
#include "runtime/service/periodic_task_actor.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_assembly.hpp"
#include "runtime/shared/reserved_names.hpp"
#include "runtime/supervision/managed_supervisor.hpp"

namespace troupe::detail {

namespace {

constexpr duration start_timeout = std::chrono::seconds(10);

node_lifecycle::permit enter_or_throw(const service_host& host) {
  if (const auto problem = host.check_blocking()) throw std::logic_error(problem.text);
  auto permit = host.enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  return *std::move(permit);
}

// "services/shop/pricing" is known as "shop/pricing".
std::string name_below_root(const std::string& path) { return path.substr(path.find('/') + 1); }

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

// Waits until the order has been executed. The caller holds a permit of the host.
template <class... Content>
error send_order(service_host& host, const caf::actor& actor, Content... content) {
  const auto outcome = std::make_shared<awaited_value<error>>();
  post_order(
      host, actor, [outcome](error response) { outcome->set(std::move(response)); },
      std::move(content)...);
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
      if (each.group) plan.children.back().spec.id = name;  // It may have yielded its first name.
    }
  }
  auto child =
      supervision::group_supervisor_child(path_.substr(path_.rfind('/') + 1), std::move(plan),
                                          [self = weak_from_this()](const std::string& name) {
                                            const auto alive = self.lock();
                                            return alive && alive->has_failed_to_start(name);
                                          });
  child.spec.restart_backoff = member_backoff();
  child.publish = [slot = supervisor_, started = started_](const caf::actor& handle) {
    slot->set(handle);
    started->set({});
  };
  return child;
}

void check_member_name(const std::string& name) {
  if (name.empty() || name.size() > 100 || !std::ranges::all_of(name, is_name_letter)) {
    throw std::invalid_argument("'" + name +
                                "' cannot be a name in the supervision tree: use letters, digits, "
                                "'-' and '_', at most 100");
  }
}

// The name is taken from now on, so that two threads cannot add the same one.
void supervised_group::reserve(const std::string& name) {
  check_member_name(name);
  const std::lock_guard hold(lock_);
  if (!members_.try_emplace(name).second) {
    throw std::invalid_argument("there is already a member '" + name + "' in " + path_);
  }
}

std::string supervised_group::free_name(std::string name) const {
  const std::lock_guard hold(lock_);
  while (members_.contains(name) || claimed_names_.contains(name)) name += "-troupe";
  return name;
}

void supervised_group::add_yielding(const std::string& name,
                                    const std::function<void(const std::string&)>& add) {
  const bool is_reserved = reserved::services.contains(name);
  const std::string chosen = is_reserved ? name : free_name(name);
  environment_.processes->roster.mark_built_in(path_ + "/" + chosen);
  add(chosen);
  if (is_reserved) return;
  const std::lock_guard hold(lock_);
  if (const auto added = members_.find(chosen); added != members_.end())
    added->second.yields = true;
}

void supervised_group::claim(const std::string& name) {
  {
    const std::lock_guard hold(lock_);
    claimed_names_.insert(name);
  }
  if (!environment_.host->check_blocking()) vacate(name);
}

// For the clients of the member this is a restart: they learn its new actors as after a crash.
void supervised_group::vacate(const std::string& name) {
  member moved;
  {
    const std::lock_guard hold(lock_);
    const auto found = members_.find(name);
    if (found == members_.end() || !found->second.yields) return;
    moved = found->second;
  }
  if (moved.group) moved.child = moved.group->supervisor();
  moved.child.spec.id = free_name(name);
  const auto started = std::make_shared<start_outcome>();
  moved.child.publish = [publish = moved.child.publish, started](const caf::actor& handle) {
    if (publish) publish(handle);
    started->set({});
  };
  remove(name);
  environment_.processes->roster.release_name(path_ + "/" + name, moved.client.get());
  reserve(moved.child.spec.id);
  environment_.host->parts().log.info("member_renamed",
                                      {{"from", name}, {"to", moved.child.spec.id}});
  start(std::move(moved), started);
}

bool supervised_group::has_failed_to_start(const std::string& name) const {
  const std::lock_guard hold(lock_);
  const auto found = members_.find(name);
  return found != members_.end() && found->second.started &&
         found->second.started->wait_until({}).value_or(error{});
}

void supervised_group::start(member added, const std::shared_ptr<start_outcome>& outcome,
                             duration start_time) {
  added.started = outcome;
  const auto child = added.group && !added.yields ? added.group->supervisor() : added.child;
  const auto name = child.spec.id;
  {
    const std::lock_guard hold(lock_);
    members_[name] = std::move(added);
  }
  auto& host = *environment_.host;
  const bool is_slow = start_time > duration{0};
  if (is_slow) ++*environment_.slow_starts;
  auto problem = send_order(host, supervisor_->get(), supervision::start_child{child});
  if (!problem) {
    auto started = wait_for(host, *outcome, host.now() + (is_slow ? start_time : start_timeout));
    problem = started ? *std::move(started) : error{errc::deadline_exceeded, "it takes too long"};
  }
  if (is_slow) --*environment_.slow_starts;
  if (!problem) return;
  if (stop_member(name)) {  // its supervisor does not run, so there is nothing to stop
    const std::lock_guard hold(lock_);
    members_.erase(name);
  }
  throw std::runtime_error(path_ + "/" + name + " did not start: " + problem.text);
}

// It must be there already, so fallbacks cannot form a cycle.
std::shared_ptr<service_client> supervised_group::fallback_service_of(
    const service_definition& definition) const {
  const auto& name = definition.options.fallback.service;
  if (!name) return nullptr;
  const auto problem = [&](const std::string& text) {
    return bad_option(definition, "fallback.service: " + text);
  };
  const auto& [request, response] = definition.codecs;
  if (request.type == nullptr) throw problem("a keyed service or a singleton can have none");
  const std::lock_guard hold(lock_);
  const auto found = members_.find(*name);
  if (found == members_.end() || !found->second.client || *name == definition.name) {
    throw problem("there is no service '" + *name + "' in " + path_ + "; add it first");
  }
  const auto& other = found->second.codecs;
  if (other.request.type == nullptr || *other.request.type != *request.type ||
      *other.response.type != *response.type) {
    throw problem("'" + *name + "' has other types for its request or its response");
  }
  return found->second.client;
}

// The messages of a shadow to itself must not reach the real service, so it counts as no version.
std::shared_ptr<own_service> supervised_group::self_of(const service_definition& definition,
                                                       bool is_version) const {
  const std::lock_guard hold(lock_);
  const auto first = members_.find(definition.name);
  if (is_version && first != members_.end() && first->second.self) return first->second.self;
  const auto& [request, response] =
      definition.codecs.request.type != nullptr ? definition.codecs : definition.unoffered_codecs;
  return std::make_shared<own_service>(request.type, response.type, environment_.names);
}

assembled_service supervised_group::prepare(const service_definition& definition,
                                            const service_place& place) const {
  return assemble_service(
      definition, place, environment_,
      {path_, fallback_service_of(definition), self_of(definition, place.is_version())});
}

std::shared_ptr<service_client> supervised_group::add_service(service_definition definition) {
  const auto permit = enter_or_throw(*environment_.host);
  const auto path = path_ + "/" + definition.name;
  apply_settings(environment_.host->parts().settings.services, definition);
  name_own_command(definition, name_below_root(path), {});
  fit_options_to_keys(definition, environment_.host->parts().settings.node.scheduler_threads);
  auto [added, branch, keys] =
      prepare(definition, {definition.name, path, path, environment_.open_requests});
  vacate(definition.name);
  reserve(definition.name);
  if (keys) added.keys = std::make_shared<key_owner>(keys);
  std::shared_ptr<service_client> client = keys ? added.keys->client() : branch.client;
  environment_.names->add(name_below_root(path), added.self);
  environment_.processes->list(name_below_root(path), {branch.client, definition.codecs});
  start(std::move(added), branch.started, definition.options.start_time);
  if (const auto versions = environment_.versions->keeper.lock()) {
    versions->service_added(make_hosted_service(name_below_root(path),
                                                environment_.versions->root.lock(),
                                                shared_from_this(), definition, branch.client));
  }
  if (const auto& notify = environment_.observer->service_added)
    notify(path, definition, branch.client);
  return client;
}

// Calls can be passed on once a worker is being made, since the router starts before it. If the order fails or the
// branch ends first, the client rejects them.
void supervised_group::begin_service(
    service_definition definition,
    const std::function<void(result<std::shared_ptr<service_client>>)>& done) {
  const auto permit = environment_.host->enter();
  if (!permit) return done(permit.error());
  const auto client = std::make_shared<std::weak_ptr<service_client>>();
  const auto pass_calls = [client, done] {
    if (auto alive = client->lock()) return done(std::move(alive));
    done(error{errc::unavailable, "the service was removed"});
  };
  definition.make_worker = [pass_calls, make = definition.make_worker](worker_context& context) {
    pass_calls();
    return make(context);
  };
  const std::string path = concat({path_, "/", definition.name});
  member added;
  try {
    added = prepare(definition, {definition.name, path, path, environment_.open_requests}).added;
    reserve(definition.name);
  } catch (const std::invalid_argument& defect) {
    return done(error{errc::bad_config, defect.what()});
  }
  *client = added.client;
  added.child.publish = [pass_calls, publish = added.child.publish](const caf::actor& branch) {
    if (publish) publish(branch);
    branch->attach_functor(pass_calls);
  };
  const supervision::start_child order{added.child};
  {
    const std::lock_guard hold(lock_);
    members_[definition.name] = std::move(added);
  }
  const auto report = [pass_calls](const error& problem) {
    if (problem) pass_calls();
  };
  post_order(*environment_.host, supervisor_->get(), report, order);
}

result<version_branch> supervised_group::begin_branch(const std::string& name,
                                                      const supervised_group& owner,
                                                      service_definition definition,
                                                      bool is_shadow) try {
  auto& host = *environment_.host;
  const auto permit = host.enter();
  if (!permit) return permit.error();
  apply_settings(host.parts().settings.services, definition);
  if (!definition.takes_batches) definition.options.batch = {};  // Another version may take them.
  const auto branch_path = concat({path_, "/", name});
  service_place place{name, branch_path, concat({owner.path_, "/", definition.name}),
                      environment_.open_requests};
  if (is_shadow) {
    place = {name, branch_path, branch_path, std::make_shared<open_request_count>()};
    if (!definition.options.blocking)
      place.requests_per_thread = UINT32_MAX;  // Copies have a limit.
    definition.options = shadow_options(definition.options);
  }
  assembled_service prepared = owner.prepare(definition, place);
  const supervision::start_child order{prepared.added.child};
  {
    const std::lock_guard hold(lock_);
    if (!members_.try_emplace(name, std::move(prepared.added)).second)
      return error{errc::unavailable, concat({branch_path, " has not ended yet"})};
  }
  const auto report = [started = prepared.branch.started](error problem) {
    if (problem) started->set(std::move(problem));
  };
  post_order(host, supervisor_->get(), report, order);
  return prepared.branch;
} catch (const std::invalid_argument& defect) {
  return error{errc::bad_config, defect.what()};
}

bool supervised_group::end_branch(const std::string& name, const service_client* client) {
  const auto permit = environment_.host->enter();
  const auto order = std::make_shared<bool>();
  {
    const std::lock_guard hold(lock_);
    const auto found = members_.find(name);
    if (found == members_.end() || found->second.client.get() != client) return true;
    if (!permit || !found->second.stop_order.expired()) return false;
    found->second.stop_order = order;
  }
  // The supervisor does not know actors that have ended for good.
  const auto forget_it = [self = weak_from_this(), name, order](const error& problem) {
    const auto group = self.lock();
    if (group && (!problem || problem.code == errc::bad_input)) group->forget(name);
  };
  post_order(*environment_.host, supervisor_->get(), forget_it, supervision::stop_atom::value,
             name);
  return false;
}

std::shared_ptr<version_keeper> supervised_group::versions_or_throw() const {
  if (auto versions = environment_.versions->keeper.lock()) return versions;
  throw std::logic_error(
      "versions need troupe::rollouts_module() of <troupe/rollouts.hpp> and troupe::store_module() "
      "among the modules of the node, and the library troupe::rollouts");
}

void supervised_group::add_version(service_definition definition) {
  const auto permit = enter_or_throw(*environment_.host);
  const auto path = path_ + "/" + definition.name;
  name_own_command(definition, name_below_root(path), definition.options.version.value_or(""));
  require_applicable_options(definition, environment_.host->parts().settings.services);
  versions_or_throw()->add_version(name_below_root(path), std::move(definition));
}

void supervised_group::remove_version(const std::string& name, const std::string& version) {
  const auto permit = enter_or_throw(*environment_.host);
  versions_or_throw()->remove_version(name_below_root(path_ + "/" + name), version);
}

namespace {

// A run that begins during a stop is no accepted work, and the next would follow it.
std::function<void()> awaited_by_stop(std::function<void()> task, const service_environment& node) {
  return [task = std::move(task), host = node.host, running = node.running_tasks] {
    running->add();
    std::shared_ptr<void> counted(nullptr, [&running](void* /*null*/) { running->remove(); });
    if (!host->enter()) counted.reset();
    task();
  };
}

}  // namespace

void supervised_group::every(duration period, const std::string& name, std::function<void()> task,
                             const task_options& options) {
  if (period <= duration{0}) throw std::invalid_argument("the period of a task must be above 0");
  const auto permit = enter_or_throw(*environment_.host);
  const auto& parts = environment_.host->parts();
  vacate(name);
  reserve(name);
  const auto started = std::make_shared<start_outcome>();
  const auto first_after = options.first_after > duration{0} ? options.first_after : period;
  if (!environment_.processes->roster.is_built_in(path_ + "/" + name))
    task = awaited_by_stop(std::move(task), environment_);
  // Through this, each incarnation keeps `started`, and so the series of its failures.
  auto run = [task = std::move(task), started] { task(); };
  parts.series->claim(path_ + "/" + name, started, environment_.host->now());
  auto child = leaf_child(
      parts, name,
      [period, first_after, task = std::move(run), started, log = parts.log,
       thread = options.thread,
       failures =
           &task_failures(*parts.readable_metrics, path_ + "/" + name)](spawn_context& context) {
        auto actor = spawn_on<actor_base<periodic_task_state>>(
            context, placement::detached, thread,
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
  start({.child = std::move(child)}, started);
}

std::shared_ptr<supervised_group> supervised_group::add_group(const std::string& name,
                                                              const group_options& options) {
  if (options.period <= duration{0}) {
    throw std::invalid_argument("the period of a group must be above 0");
  }
  const auto permit = enter_or_throw(*environment_.host);
  vacate(name);
  reserve(name);
  const supervisor_spec rules{.restart_strategy = strategy_of(options.strategy),
                              .max_restarts = options.max_restarts,
                              .period = options.period,
                              .shutdown_on = {}};
  auto added = std::make_shared<supervised_group>(path_ + "/" + name, rules, environment_);
  start({.group = added}, added->started_);
  return added;
}

void supervised_group::add_actor(supervised_child child, const std::shared_ptr<actor_slot>& slot) {
  const auto permit = enter_or_throw(*environment_.host);
  const auto name = child.spec.id;
  vacate(name);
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
  start({.child = std::move(child), .actor = slot}, started);
}

// Returns an error if the supervisor did not execute the order. The member then stays as it is.
error supervised_group::stop_member(const std::string& name) {
  auto& host = *environment_.host;
  auto problem = send_order(host, supervisor_->get(), supervision::stop_atom::value, name);
  // The supervisor does not know actors that have ended for good.
  if (problem && problem.code != errc::bad_input) return problem;
  forget(name);
  host.parts().series->sweep(host.now());
  return {};
}

void supervised_group::forget(const std::string& name) {
  member removed;
  {
    const std::lock_guard hold(lock_);
    const auto found = members_.find(name);
    if (found == members_.end()) return;
    removed = std::move(found->second);
    members_.erase(found);
  }
  removed.release(removed.objective.empty() && !removed.group
                      ? nullptr
                      : environment_.host->parts().objectives.get());
}

void group_member::release(objective_registry* objectives) const {
  if (actor) actor->set(nullptr);
  if (gate) gate->attach(nullptr);
  if (keys) keys->close();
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
  environment_.names->mark_removed(name_below_root(path_ + "/" + name));
  if (const auto versions = environment_.versions->keeper.lock())
    versions->member_removed(name_below_root(path_ + "/" + name));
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
