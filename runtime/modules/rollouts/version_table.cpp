#include "runtime/modules/rollouts/version_table.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>
#include <stdexcept>
#include <utility>

#include "actors/modules/rollouts/buckets.hpp"

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr duration start_time =
    10s;  // for the workers, and again for the requests that warm them up

// Members with another store, or without this module, never report.
constexpr duration max_wait_for_members = 5s;

counting_nodes rank_among(const node_reports& nodes, const std::string& own,
                          const std::string& service, const known_state& state) {
  counting_nodes out{.count = 0};
  for (const auto& [id, node] : nodes) {
    if (id == own) out.rank = out.count;
    if (!node.services.contains(service)) continue;
    ++out.count;
    out.members = static_cast<std::uint32_t>(unit_of(id, out.members));
  }
  if (const auto found = state.tallies->find(service); found != state.tallies->end())
    out.others = &found->second;
  return out;
}

bool has_rollback(const plan_map& before, const plan_map& after) {
  return std::ranges::any_of(after, [&](const auto& named) {
    const auto earlier = before.find(named.first);
    return takes_back_answers(earlier == before.end() ? plan{} : earlier->second, named.second);
  });
}

bool is_set_within(const thread_clock& clock, const awaited_value<error>& outcome, duration time) {
  const auto is_set = [&] { return outcome.ready(); };
  return outcome.wait_until(clock.prepare_wait(is_set, clock.now() + time)).has_value();
}

worker_watch::sample sample_workers(const versioned_service& service, const std::string& version) {
  traffic_split& split = service.router()->split();
  worker_watch::sample out{.is_elsewhere = !service.is_ready(version)};
  split.visit_figures([&](const std::string& each, const version_figures& figures) {
    if (each == version) out.calls = figures.requests;
  });
  for (const slot_ptr& slot : split.ready_slots()) {
    if (slot->version == version && slot->workers) out.usage = slot->workers->usage();
  }
  return out;
}

bool is_out_of_reach(const readiness& version) {
  return !version.is_anywhere || !version.failure.empty();
}

}  // namespace

void hide_file_names(node_report& node) {
  for (auto& [name, service] : node.services) {
    for (auto& [version, report] : service.versions) {
      if (const auto lost = report.contents.find("loses"); lost != report.contents.end())
        lost->second = "files whose names an operator sees on that node";
    }
  }
}

version_table::version_table(const module_context& context, group services, identity node,
                             std::function<rollout_settings()> settings,
                             std::function<void(const std::string& service)> on_service_added)
    : context_(context),
      group_(std::move(services)),
      clock_(context.actors.clock()),
      node_(std::move(node)),
      settings_(std::move(settings)),
      on_service_added_(std::move(on_service_added)),
      start_(clock_->now()) {}

void version_table::add_row(std::shared_ptr<hosted_service> service,
                            std::vector<std::string> modes) {
  const std::string name = service->name();
  row added{versioned_service({.service = std::move(service),
                               .clock = clock_,
                               .log = context_.parts.log,
                               .seed = mix(node_.seed, services_.size() + 1),
                               .series = &series_}),
            version_metrics(context_.parts.node_metrics, name, std::move(modes))};
  if (added.versions.hosted()->first_version()) added.joining_since = clock_->now();
  if (services_.try_emplace(name, std::move(added)).second) return;
  context_.parts.log.warn("service_without_versions",
                          {{"service", name}, {"reason", "a model of a module has this name"}});
}

version_table::row& version_table::row_of(const std::string& name) {
  const auto found = services_.find(name);
  if (found == services_.end())
    throw std::invalid_argument(concat({"there is no service '", name, "'; add it first"}));
  return found->second;
}

void version_table::service_added(std::shared_ptr<hosted_service> service) {
  const std::string name = service->name();
  const bool names_version =
      !service->options().version.value_or("").empty() && !service->is_keyed();
  std::unique_lock hold(lock_);
  add_row(std::move(service));
  if (names_version) {
    has_versions_of_program_ = true;
    row_of(name).versions.begin_use();
  }
  apply_locked();
  hold.unlock();
  on_service_added_(name);
}

void version_table::member_removed(const std::string& name) {
  const std::string prefix = name + '/';
  const std::lock_guard hold(lock_);
  for (auto each = services_.begin(); each != services_.end();) {
    if (!(each->first + '/').starts_with(prefix)) {
      ++each;
      continue;
    }
    each->second.metrics.clear();
    retired_.emplace_back(std::move(each->second.versions)).retire();
    each = services_.erase(each);
  }
  apply_locked();
}

void version_table::add_version(const std::string& name, service_definition definition) {
  const std::string version = definition.options.version.value_or("");
  duration own_start_time{0};
  with_service(name, [&](versioned_service& versions) { versions.displace_code(version); });
  wait_for_removal(name, version);
  with_service(name, [&](versioned_service& versions) {
    own_start_time = std::min<duration>(versions.add(std::move(definition)), 1h);
    has_versions_of_program_ = true;
  });
  wait_for_branches(name, own_start_time);
  const std::lock_guard hold(lock_);
  versioned_service& versions = row_of(name).versions;
  const version_report outcome = versions.report().versions.at(version);
  if (outcome.state == version_state::ready) return;
  versions.remove(version, {});
  apply_locked();
  throw std::runtime_error(concat(
      {"services/", name, "@", version,
       " did not start: ", outcome.problem.empty() ? "it takes too long" : outcome.problem}));
}

void version_table::wait_for_removal(const std::string& name, const std::string& version) {
  const awaited_value<error> never;
  for (const time_point until = clock_->now() + start_time; clock_->now() < until;) {
    bool is_ending = false;
    with_service(name, [&](const versioned_service& versions) {
      apply_locked();
      is_ending = versions.is_ending(version);
    });
    if (!is_ending) return;
    static_cast<void>(is_set_within(*clock_, never, 1ms));
  }
}

void version_table::remove_version(const std::string& name, const std::string& version) {
  const std::lock_guard hold(lock_);
  row_of(name).versions.remove(version, plan_of(name, all_reports()));
  apply_locked();
}

version_chooser version_table::add_own_model(const std::string& name, const own_model& model) {
  const std::lock_guard hold(lock_);
  if (services_.contains(name))
    throw std::invalid_argument(concat({"there is already a service '", name, "'"}));
  add_row(declare_service(group_, name, model.service), model.modes);
  versioned_service& versions = row_of(name).versions;
  versions.begin_use();
  versions.set_own_size(model.size);
  return std::bind_front(&split_router::choose, versions.router());
}

void version_table::with_service(const std::string& name,
                                 const std::function<void(versioned_service&)>& use) {
  const std::lock_guard hold(lock_);
  use(row_of(name).versions);
}

void version_table::if_in_use(const std::string& name,
                              const std::function<void(versioned_service&)>& use) {
  const std::lock_guard hold(lock_);
  const auto found = services_.find(name);
  if (found != services_.end() && found->second.versions.is_in_use()) use(found->second.versions);
}

void version_table::wait_for_branches(const std::string& name, duration min_time) {
  const duration max_time = std::max<duration>(start_time + 1s, min_time);
  for (bool is_on_time = true; is_on_time;) {
    awaited_start awaited;
    with_service(name, [&](const versioned_service& versions) {
      apply_locked();
      awaited = versions.awaited();
    });
    is_on_time = awaited && is_set_within(*clock_, *awaited, max_time);
  }
}

void version_table::set_state(known_state state) {
  const std::lock_guard hold(lock_);
  // The second time is for answers from nodes that learn of the rollback later.
  if (started_ != 0ms && state.plans != state_.plans && has_rollback(*state_.plans, *state.plans))
    cache_clearings_.insert({clock_->now(), clock_->now() + 2s});
  state_ = std::move(state);
  if (started_ == 0ms)
    started_ = state_.now - std::chrono::ceil<store_time>(clock_->now() - start_);
  apply_locked();
}

void version_table::apply() {
  const std::lock_guard hold(lock_);
  apply_locked();
}

void version_table::apply_locked() {
  const auto permit = context_.actors.lifecycle().enter_nested();
  if (!permit) return;
  for (auto& [name, each] : services_) {
    const auto has_it = [&name = name](const auto& node) {
      return node.second.services.contains(name);
    };
    if (state_.plans->contains(name) || std::ranges::any_of(*state_.others, has_it))
      each.versions.begin_use();
    review_local_rollback(name, each);
  }
  renew_objections();
  const node_reports nodes = all_reports();
  const duration keep_previous = settings_().keep_previous;
  for (auto& [name, each] : services_) {
    if (!each.versions.is_in_use()) continue;
    plan current = plan_of(name, nodes);
    if (each.rollback) current = each.rollback->apply(std::move(current));
    each.versions.apply(
        without_objected(name, current),
        {clock_->now(), each.rollback || state_.now - current.primary_since < keep_previous,
         rank_among(nodes, node_.id, name, state_)});
    each.metrics.publish(each.versions, current);
    watch_workers(each, current);
    note_change(name, each, current.latest);
  }
  follow_joining(nodes);
  for (versioned_service& each : retired_) each.apply({}, {clock_->now()});
  std::erase_if(retired_, std::not_fn(&versioned_service::has_branches));
  empty_caches_if_due();
  series_.sweep(*context_.parts.node_metrics, clock_->now());
}

void version_table::watch_workers(row& service, const plan& current) const {
  const rollout& latest = current.latest;
  if (!latest.splits() || latest.options.kind != rollout_kind::canary) return;
  if (std::exchange(service.watched_rollout, latest.id) != latest.id) service.workers = {};
  if (!service.workers.is_due(state_.now)) return;
  service.workers.add(state_.now, sample_workers(service.versions, current.primary),
                      sample_workers(service.versions, latest.versions.front()));
}

void version_table::follow_joining(const node_reports& nodes) {
  bool is_any_joining = false;
  for (auto& [name, each] : services_) {
    if (!each.joining_since) continue;
    const bool is_joined = has_joined(name, each, nodes);
    is_any_joining |= !is_joined;
    // While the node starts, a module may yet give the service versions.
    if (is_joined && context_.has_started()) each.joining_since.reset();
  }
  is_joining_ = is_any_joining;
}

// After `ready_time` it serves what it has, or no node could restart during an outage of the store.
bool version_table::has_joined(const std::string& name, row& service,
                               const node_reports& nodes) const {
  const bool has_postgresql = !context_.parts.settings.store.postgresql.empty();
  const bool has_store = state_.revision >= 0 || has_versions_of_program_ || has_postgresql;
  if (!service.versions.is_in_use() || !has_store) return true;
  const std::optional<cluster_view> cluster = context_.cluster();
  if (!cluster && (!has_postgresql || settings_().only_reads)) return true;
  const time_point now = clock_->now();
  const bool is_member = !cluster || cluster->state != member_state::joining;
  if (!is_member || !context_.has_started()) service.joining_since = now;
  const duration elapsed = now - service.joining_since.value_or(now);
  if (elapsed >= settings_().ready_time) return true;
  if (!is_member || state_.revision < 0) return false;
  if (cluster && elapsed < max_wait_for_members &&
      !have_members_reported(*cluster, *state_.others, name))
    return false;
  if (service.versions.problem().empty()) return true;
  return is_out_of_reach(readiness_of(nodes, name, {.versions = {plan_of(name, nodes).primary}}));
}

result<std::string> version_table::roll_back_locally(const std::string& name) {
  const std::lock_guard hold(lock_);
  const auto found = services_.find(name);
  if (found == services_.end() || (!state_.plans->contains(name) && !found->second.rollback))
    return error{errc::bad_input, "this node runs no such service, or knows no rollout of it"};
  const plan stored = plan_of(name, all_reports());
  const std::optional<local_rollback>& earlier = found->second.rollback;
  const result<local_rollback> ordered = earlier ? *earlier : local_rollback::of(stored);
  if (!ordered) return ordered.error();
  saved_rollbacks_.set(name, *ordered);
  if (!earlier) {
    begin_local_rollback(found->second, *ordered, stored.latest);
    cache_clearings_.insert({clock_->now(), clock_->now() + 2s});
    apply_locked();
  }
  return ordered->text(name, saved_rollbacks_.is_durable());
}

void version_table::begin_local_rollback(row& service, const local_rollback& rollback,
                                         const rollout& latest) {
  service.rollback = rollback;
  if (rollback.rejects(latest))
    objections_[std::to_string(latest.id)] = "an operator has rolled it back";
}

// Takes up the rollback of an earlier start, and ends one that the store has overtaken.
void version_table::review_local_rollback(const std::string& name, row& service) {
  if (state_.revision < 0) {
    if (!service.rollback) service.rollback = saved_rollbacks_.find(name);
    service.is_rollback_unchecked = true;
    return;
  }
  if (std::exchange(service.is_rollback_unchecked, false)) service.rollback.reset();
  const auto stored = state_.plans->find(name);
  if (stored != state_.plans->end()) {
    const std::optional<local_rollback> saved = saved_rollbacks_.find(name);
    if (!service.rollback && saved && saved->concerns(stored->second))
      begin_local_rollback(service, *saved, stored->second.latest);
    if (service.rollback && service.rollback->is_needed(stored->second)) return;
  }
  service.rollback.reset();
  saved_rollbacks_.set(name, std::nullopt);
}

void version_table::end_local_rollback(const std::string& name) {
  const std::lock_guard hold(lock_);
  if (const auto found = services_.find(name); found != services_.end())
    found->second.rollback.reset();
  saved_rollbacks_.set(name, std::nullopt);
  apply_locked();
}

// An objection stays until its rollout has ended.
void version_table::renew_objections() {
  std::map<std::string, std::string> earlier = std::exchange(objections_, {});
  for (const auto& [name, stored] : *state_.plans) {
    const rollout& latest = stored.latest;
    if (!latest.is_open() || latest.is_rollback) continue;
    const std::string id = std::to_string(latest.id);
    std::string reason = std::move(earlier[id]);
    if (reason.empty()) reason = crash_by(name, latest, context_.last_crash(), started_);
    if (reason.empty() && latest.splits()) reason = troubled_binding(context_, latest.options);
    if (!reason.empty()) objections_.emplace(id, std::move(reason));
  }
}

// The node does not wait for the judge, since the next call might end it again.
plan version_table::without_objected(const std::string& name, plan current) const {
  rollout& latest = current.latest;
  if (objections_.contains(std::to_string(latest.id)) &&
      (!latest.options.holds || !crash_by(name, latest, context_.last_crash(), started_).empty())) {
    static_cast<void>(conclude(current, rollout_phase::rolled_back, {}, state_.now));
  }
  return current;
}

// Nobody knows which responses were made from those of the version, so all caches of services are emptied.
void version_table::empty_caches_if_due() {
  const auto is_due = [now = clock_->now()](time_point due) { return due <= now; };
  if (std::erase_if(cache_clearings_, is_due) > 0) context_.empty_caches();
}

// A node that starts learns of old rollouts, so the change gets the time at which it happened.
void version_table::note_change(const std::string& name, row& service,
                                const rollout& latest) const {
  if (latest.phase == rollout_phase::none) return;
  std::string state = concat({latest.is_rollback ? "rollback of " : "rollout of ", name, " to ",
                              join(latest.versions, ", "), ": ", to_string(latest.phase)});
  if (latest.splits()) state.append(", step ").append(std::to_string(latest.step + 1));
  if (state == service.noted_state) return;
  service.noted_state = state;
  const store_time age = std::max(state_.now - std::max(latest.since, latest.started), 0ms);
  context_.note_change({.type = node_change::kind::rollout,
                        .subject = name,
                        .text = std::move(state),
                        .time = clock_->now() - age});
}

void version_table::release() {
  const std::lock_guard hold(lock_);
  for (auto& [name, each] : services_) each.versions.release();
  services_.clear();
  retired_.clear();
}

bool version_table::has_versions_of_program() const {
  const std::lock_guard hold(lock_);
  return has_versions_of_program_;
}

node_report version_table::own_report() const {
  node_report out{.name = node_.name, .started = started_, .objections = objections_};
  for (const auto& [name, each] : services_) {
    if (each.versions.is_in_use()) out.services.emplace(name, each.versions.report());
  }
  return out;
}

node_reports version_table::all_reports() const {
  node_reports nodes = *state_.others;
  nodes[node_.id] = own_report();
  return nodes;
}

plan version_table::plan_of(const std::string& name, const node_reports& nodes) const {
  const auto found = state_.plans->find(name);
  return found != state_.plans->end() ? found->second : first_plan(nodes, name);
}

node_report version_table::report() const {
  const std::lock_guard hold(lock_);
  node_report shared = own_report();
  hide_file_names(shared);
  return shared;
}

step_tally version_table::tally_of(const std::string& name, const row& service) const {
  step_tally tally = service.versions.router()->split().tally();
  const auto stored = state_.plans->find(name);
  if (stored == state_.plans->end()) return tally;
  const rollout& latest = stored->second.latest;
  if (latest.is_open() && !latest.is_activation() && latest.options.kind == rollout_kind::canary) {
    if (tally.rollout != latest.id) tally = latest.empty_tally();
    tally.participants[node_.id] = {node_.name, started_, state_.now};
  }
  if (tally.rollout != 0 && tally.rollout == service.watched_rollout)
    tally.workers[node_.id] = service.workers.report();
  return tally;
}

std::map<std::string, step_tally> version_table::own_tallies() const {
  std::map<std::string, step_tally> out;
  const std::lock_guard hold(lock_);
  for (const auto& [name, each] : services_) {
    if (!each.versions.is_in_use()) continue;
    if (step_tally tally = tally_of(name, each); tally.rollout != 0)
      out.emplace(name, std::move(tally));
  }
  return out;
}

node_view version_table::view() const {
  const std::lock_guard hold(lock_);
  node_view out{all_reports()};
  std::set<std::string> names;
  for (const auto& [name, stored] : *state_.plans) names.insert(name);
  for (const auto& [id, node] : out.nodes) {
    for (const auto& [name, service] : node.services) names.insert(name);
  }
  for (const std::string& name : names) {
    service_view& service = out.services[name] = {plan_of(name, out.nodes)};
    service.tally = service.current.latest.empty_tally();
    if (const auto others = state_.tallies->find(name); others != state_.tallies->end())
      service.tally.add(others->second);
    const auto own = services_.find(name);
    if (own == services_.end() || !own->second.versions.is_in_use()) continue;
    service.tally.add(tally_of(name, own->second));
    service.serving = own->second.versions.serving();
    service.problem = own->second.versions.problem();
    const std::optional<local_rollback>& rollback = own->second.rollback;
    if (!rollback) continue;
    service.local_progress = rollback->progress(service.serving, own->second.versions.report());
    if (service.problem.empty())
      service.problem = rollback->text(name, saved_rollbacks_.is_durable());
  }
  return out;
}

std::shared_ptr<split_router> version_table::router_of(const std::string& name) const {
  const std::lock_guard hold(lock_);
  const auto found = services_.find(name);
  return found == services_.end() ? nullptr : found->second.versions.router();
}

}  // namespace troupe::rollouts
