#include "runtime/cluster/membership/store_monitor.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/store/key_indexes.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {
namespace {

std::int64_t age_of_work_ms(const pending_count& work, std::int64_t now_ms) {
  return work.oldest_ms == 0 ? 0 : std::max<std::int64_t>(0, now_ms - work.oldest_ms);
}

void count_timer_in_memory(const pending_entry& timer, pending_census& census) {
  if (timer.is_dead) {
    ++census.dead_letters[timer.service];
    return;
  }
  std::vector<pending_count>& all = census.pending;
  if (all.empty() || all.back().service != timer.service || !all.back().receiver.empty())
    all.push_back({.service = timer.service,
                   .receiver = {},
                   .oldest_ms = timer.since_ms,
                   .reason = timer.reason});
  ++all.back().count;
  all.back().oldest_ms = std::min(all.back().oldest_ms, timer.since_ms);
}

// It has neither keys nor reasons, which may name a person.
component_health health_of_work(pending_census census, std::int64_t now_ms) {
  constexpr std::size_t max_parts = 10;
  std::vector<std::string> parts;
  std::ranges::stable_sort(census.pending, {}, &pending_count::oldest_ms);
  for (const pending_count& work : census.pending) {
    const std::int64_t age_ms = age_of_work_ms(work, now_ms);
    if (age_ms <
        (work.reason.empty() ? store_monitor::max_waiting_ms : store_monitor::max_failing_ms))
      continue;
    const bool is_timer = work.receiver.empty();
    parts.push_back(concat({is_timer ? "due timers of " : "sends from ", work.service,
                            is_timer ? "" : " to ", work.receiver, ": ", std::to_string(work.count),
                            ", waiting for up to ", std::to_string(age_ms / 1000), " s"}));
  }
  const health state = parts.empty() ? health::healthy : health::degraded;
  for (const auto& [service, count] : census.dead_letters)
    parts.push_back(concat({"dead letters of ", service, ": ", std::to_string(count)}));
  parts.resize(std::min(parts.size(), max_parts));
  if (!parts.empty())
    parts.emplace_back(state == health::healthy ? "the command `cluster pending --dead` lists them"
                                                : "the command `cluster pending` has the reasons");
  return {"pending_work", state, join(parts, "; ")};
}

std::set<std::string> present_peers(const cluster_view& view) {
  std::set<std::string> names;
  for (const cluster_member& peer : view.members) {
    if (peer.name != view.self && peer.state != member_state::down &&
        peer.state != member_state::left)
      names.insert(peer.name);
  }
  return names;
}

}  // namespace

store_monitor::store_monitor(std::shared_ptr<cluster_hub> hub,
                             std::shared_ptr<metric_registry> metrics, const std::string& node_id)
    : hub_(std::move(hub)),
      metrics_(std::move(metrics)),
      witness_(std::make_shared<store_witness>(node_id, hub_->log())) {
  hub_->store().implementation()->pool.watch(witness_);
  show_losses(*metrics_, [witness = witness_] { return static_cast<double>(witness->losses()); });
}

void store_monitor::tick() {
  const time_point now = hub_->now();
  const bool is_full = now >= next_full_visit_ || hub_->take_store_use(store_use::cleared_losses);
  const bool has_used_keys = hub_->take_store_use(store_use::keys);
  if (!is_full && !has_used_keys && witness_->generation() == generation_) return;
  generation_ = witness_->generation();
  if (is_full) next_full_visit_ = now + store_witness::idle_period;

  const auto view = hub_->view();
  const auto desired = hub_->desired();
  store_witness::observer self{view->self, {}, present_peers(*view)};
  std::set<std::string> keyed_services;
  bool needs_store = has_used_keys;
  for (const auto& [name, service] : desired->services) {
    needs_store |= needs_shared_store(service->offer);
    if (is_keyed(service->offer)) keyed_services.insert(name);
    if (service->offer.kind() == wire::Offer::KEYED_IN_STORE) self.services.insert(name);
    if (service->offer.kind() == wire::Offer::SINGLETON) self.singletons.insert(name);
  }
  if (needs_store && view->problem.empty() && hub_->store().status().problem.empty())
    visit_store(self, is_full);
  if (!is_full) return;
  if (!needs_store) stored_ = {};
  report_pending_work(keyed_services);
}

// The store logs, counts and reports its failures itself.
void store_monitor::visit_store(const store_witness::observer& self, bool is_full) {
  const time_point start = hub_->now();
  static_cast<void>(
      hub_->store().implementation()->pool.run([&](store::sql_connection& connection) {
        const std::int64_t time_ms = witness_->renew_mark(connection, self);
        const std::uint64_t generation = witness_->generation();
        hub_->post({[time_ms, start, end = hub_->now(), generation,
                     has_lost = witness_->read_reports(connection)](cluster_state& state) {
          if (has_lost) state.incoming().forget_stored_keys();
          if (generation != 0) state.observe_database_clock(time_ms, start, end);
          if (generation != state.context().store_generation)
            state.context().store.execute(generation_check(), [](const result<store_response>&) {});
        }});
        if (!is_full) return;
        witness_->find_strangers(connection, self);
        if (!store::has_key_indexes(connection)) return;  // The count would read all keys.
        connection.begin_snapshot();
        stored_ = count_pending_work(connection, hub_->now_ms(), *hub_->clock()->get());
        connection.execute_script("COMMIT");
      }));
}

void store_monitor::report_pending_work(const std::set<std::string>& keyed_services) {
  const std::int64_t now_ms = hub_->now_ms();
  pending_census census = stored_;
  const auto timers = timers_in_memory_->get();
  for (const pending_entry& timer : *timers) count_timer_in_memory(timer, census);
  update_gauges(census, keyed_services, now_ms);
  const bool has_keys = !shown_services_.contains("");
  pending_work_.set(has_keys ? std::optional(health_of_work(census, now_ms)) : std::nullopt);
  if (!has_keys) return;
  hub_->post({[next = timers_in_memory_](cluster_state& state) {
    next->set(state.incoming().troubled_timers(max_timers_in_memory));
  }});
}

void store_monitor::update_gauges(const pending_census& census,
                                  const std::set<std::string>& keyed_services,
                                  std::int64_t now_ms) {
  std::map<std::string, pending_figures> services;
  for (const std::string& service : keyed_services) services.try_emplace(service);
  for (const auto& [service, count] : census.dead_letters) services[service].dead_letters = count;
  for (const pending_count& work : census.pending) {
    pending_figures& figures = services[work.service];
    pending_figures::queue& sum = work.receiver.empty() ? figures.timers : figures.sends;
    sum = {sum.count + work.count, std::max(sum.age_ms, age_of_work_ms(work, now_ms))};
  }
  if (services.empty())
    services.try_emplace("");  // Dashboards and rules find the names on each member.
  for (const std::string& service : std::exchange(shown_services_, {})) {
    if (!services.contains(service))
      metrics_->remove_series("troupe_pending_work", {{"service", service}});
  }
  for (const auto& [service, figures] : services) {
    shown_services_.insert(service);
    show_pending_work(*metrics_, service, figures);
  }
}

}  // namespace troupe::cluster
