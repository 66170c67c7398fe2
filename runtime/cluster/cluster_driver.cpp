#include "runtime/cluster/cluster_driver.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <utility>

#include "actors/cluster/membership/version_contents.hpp"
#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/entities/clustered_keys.hpp"
#include "runtime/cluster/entities/node_memory.hpp"
#include "runtime/cluster/entities/store_requests.hpp"
#include "runtime/cluster/membership/member_file.hpp"
#include "runtime/cluster/membership/store_location.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {
namespace {

wire::Offer with_contents(wire::Offer offer, const desired_state& desired) {
  if (const auto own = desired.contents.find(offer.service()); own != desired.contents.end())
    offer.mutable_contents()->Assign(own->second.begin(), own->second.end());
  return offer;
}

// Calls of this node that might reach an overruled content then go through the cluster.
void mark_overruled(const desired_state& desired, service_directory& directory, const member& self,
                    const logger& log) {
  for (const auto& named : desired.contents) {
    const std::string& name = named.first;
    const local_service* service = desired.find(name);
    if (service == nullptr) continue;
    const bool has_any = std::ranges::any_of(named.second, [&](const wire::Offer::Content& loaded) {
      return is_overruled(directory, self, name, loaded.version());
    });
    const bool takes_calls = is_overruled(directory, self, name, {});
    service->standing->has_overruled_version = has_any;
    if (service->standing->answers_overruled.exchange(takes_calls) || !takes_calls) continue;
    log.warn("version_not_served",
             {{"service", name},
              {"reason",
               "another member has other files under its name, and gets the calls; see /health"}});
  }
}

void renew_contents(const desired_state& desired, service_directory& directory) {
  for (const auto& [service, contents] : desired.contents) {
    const wire::Offer* own = directory.own_offer(service);
    if (own == nullptr) continue;
    const wire::Offer next = with_contents(*own, desired);
    if (next.SerializeAsString() != own->SerializeAsString())
      directory.update_own_offer(service, [&](wire::Offer& offer) { offer = next; });
  }
}

}  // namespace

cluster_driver::cluster_driver(dependencies deps)
    : actor_(std::move(deps.actor)),
      hub_(std::move(deps.hub)),
      links_(deps.peers),
      metrics_(std::move(deps.metrics)),
      key_writes_({.commit = std::bind_front(&cluster_driver::commit_group, this),
                   .now = [this] { return state_.context().now; },
                   .max_stalled = [this] { return max_stalled_commits(key_claims_); }}),
      key_claims_({.commit = std::bind_front(&cluster_driver::commit_group, this),
                   .now = [this] { return state_.context().now; },
                   .max_stalled = [this] { return max_stalled_commits(key_writes_); }}),
      state_({.settings = hub_->settings(),
              .peers = deps.peers,
              .services = *this,
              .store = *this,
              .log = hub_->log(),
              .random = rng(deps.seed),
              .now = deps.now,
              .clock = wall_clock(hub_->setup().system_clock_offset()),
              .sent_slots = links_.home()->sent_slots,
              .served_slots = links_.home()->served_slots},
             hub_->setup().identity, hub_->order()),
      owner_(concat({hub_->setup().identity.name, "#",
                     hex_number(state_.members().self().record.node_id())})) {
  links_.attach(state_);
  if (hub_->setup().members) state_.recall(hub_->setup().members->get());
  if (hub_->setup().may_share_store) state_.arbiter().expect_shared_store();
  if (hub_->setup().simulated || !hub_->store().settings().postgresql.empty()) return;
  state_.arbiter().locate_store = [this] {
    return location_of_file(hub_->store().settings().file).value_or(owner_);
  };
}

cluster_driver::~cluster_driver() {
  for (const auto& [name, service] : desired_->services) {
    service->set_lease(0, {});
    service->set_spill_threshold(local_service::never_spills);
  }
  hub_->publish_problem("the links of this node do not run");
}

void cluster_driver::add_kept_traces(wire::Heartbeat& sent) {
  if (hub_->traces()) write_kept_traces(*hub_->traces(), sent);
}

void cluster_driver::keep_traces(const wire::Heartbeat& received) {
  if (hub_->traces()) read_kept_traces(*hub_->traces(), received);
}

// To destroy a response is code of the program.
void cluster_driver::empty_caches() {
  detail::run_off_links([wanted = desired_, log = hub_->log()] {
    for (const auto& [name, service] : wanted->services) {
      if (const error problem = service->empty_cache())
        log.warn("cache_not_emptied", {{"service", name}, {"reason", problem.text}});
    }
  });
}

void cluster_driver::apply_desired_state() {
  const auto wanted = hub_->desired();
  if (wanted == desired_) return;
  for (const auto& [name, service] : desired_->services) {
    if (wanted->find(name) == service.get()) continue;
    state_.incoming().withdraw(name);
    self_ejections_.erase(name);
  }
  desired_ = wanted;
  for (const auto& [name, service] : desired_->services) {
    if (service->offer.signature().empty() || self_ejections_.contains(name)) continue;
    state_.incoming().offer(with_contents(service->offer, *desired_), service->limits);
    if (needs_shared_store(service->offer) || is_keyed(service->offer))
      self_ejections_[name] =
          std::make_shared<self_ejection>(service->offer, state_.context(), state_.members());
  }
  renew_contents(*desired_, state_.directory());
  state_.links().schedule().set_seeds(desired_->seeds);
  state_.links().connect();
  if (desired_->uses_store) state_.incoming().announce_store();
  state_.set_draining(desired_->draining);
  if (desired_->leave_deadline) state_.leave(*desired_->leave_deadline);
}

void cluster_driver::review_ejections() {
  for (const auto& [name, ejection] : self_ejections_) {
    const local_service& service = *desired_->services.at(name);
    if (service.all_keys) gather_evidence(service, ejection);
    if (!ejection->review()) continue;
    if (ejection->is_ejected()) {
      hub_->log().warn("member_ejected",
                       {{"service", name}, {"member", hub_->setup().identity.name}});
    } else {
      hub_->log().info("member_readmitted",
                       {{"service", name}, {"member", hub_->setup().identity.name}});
    }
    if (!needs_shared_store(service.offer)) {
      state_.incoming().set_ejected(name, ejection->is_ejected());
    } else if (ejection->is_ejected()) {
      state_.incoming().withdraw(name);
    } else {
      state_.incoming().offer(service.offer, service.limits);
    }
  }
}

// There may be millions of keys, so they are searched off the links.
void cluster_driver::gather_evidence(const local_service& service,
                                     const std::shared_ptr<self_ejection>& ejection) {
  service.keys_in_cluster->pass_outcomes(*ejection);
  const std::optional<time_point> since = ejection->ask_for_early_calls();
  if (!since) return;
  detail::run_off_links([keys = service.all_keys, actor = actor_, ejection, since = *since] {
    std::uint64_t count = 0;
    keys->inspect([&](const detail::entity_cell& cell) {
      if (cell.holder != nullptr && cell.holder->sent <= since) ++count;
    });
    post_to(actor, {[=](cluster_state&) { ejection->set_early_calls(since, count); }});
  });
}

std::shared_ptr<self_ejection> cluster_driver::ejection_of(const std::string& name) const {
  const auto found = self_ejections_.find(name);
  return found == self_ejections_.end() ? nullptr : found->second;
}

void cluster_driver::publish(time_point time) {
  hub_->messages_of_members()->update(state_.members().table());
  const std::tuple summary(state_.members().self().record.revision(),
                           state_.context().clock.revision(), state_.members().is_partitioned(),
                           state_.has_departed());
  if (std::exchange(published_summary_, summary) == summary && time < next_publication_) return;
  next_publication_ = time + state_.context().interval / 3;
  mark_overruled(*desired_, state_.directory(), state_.members().self(), hub_->log());
  auto view = state_.view();
  metrics_.update(view, state_.context().counters);
  remember_members();
  hub_->publish(std::move(view), state_.context().clock,
                {.ability = state_.ability(hub_->report()->ability),
                 .clock_problem = state_.clock_problem(),
                 .ejections = ejections(time),
                 .differences = content_differences(state_.directory())});
}

// What the pool has not written by the end of the node is written then.
void cluster_driver::remember_members() {
  if (!hub_->setup().members || !hub_->setup().members->set(state_.members_to_remember())) return;
  hub_->threads().dns.run<bool>(
      std::chrono::minutes(1),
      [file = hub_->setup().members]() -> result<bool> {
        file->write();
        return true;
      },
      [](const result<bool>& /*logged*/) {});
}

std::vector<std::string> cluster_driver::ejections(time_point time) const {
  std::vector<std::string> texts = state_.ejections();
  for (const auto& [name, service] : desired_->services) {
    if (!service->standing->has_relief || !service->standing->failures.has_lately_rested(time))
      continue;
    std::string text = ejection_text(hub_->setup().identity.name, name);
    if (std::ranges::count(texts, text) == 0) texts.push_back(std::move(text));
  }
  for (const auto& [name, ejection] : self_ejections_) {
    if (ejection->is_ejected()) texts.push_back(ejection_text(hub_->setup().identity.name, name));
  }
  return texts;
}

// Returns a function for any thread, which calls `done` on this actor.
template <class Callback>
auto cluster_driver::on_actor(Callback done) {
  return [actor = actor_, done = std::move(done)](auto&&... results) mutable {
    auto kept = std::make_shared<std::tuple<std::decay_t<decltype(results)>...>>(
        std::forward<decltype(results)>(results)...);
    post_to(actor, {[done = std::move(done), kept = std::move(kept)](cluster_state&) {
              std::apply(done, std::move(*kept));
            }});
  };
}

void cluster_driver::execute(wire::Call&& call, time_point deadline, call_control control,
                             local_services::callback done) {
  if (control.on_chunk) {
    // What `on_actor` returns is for one call, so each chunk gets a copy.
    control.on_chunk = [post = on_actor(std::move(control.on_chunk))](wire::Chunk chunk,
                                                                      std::function<void()> taken) {
      auto once = post;
      once(std::move(chunk), std::move(taken));
    };
  }
  auto service = desired_->services.at(call.service());
  auto ejection = ejection_of(call.service());
  const auto watched = ejection ? ejection->record_start(call) : self_ejection::watched_call{};
  auto finish = [ejection = std::move(ejection), watched,
                 done = std::move(done)](wire::Reply&& reply) {
    if (ejection) ejection->record_end(watched, reply);
    done(std::move(reply));
  };
  // To decode the request is code of the program.
  detail::run_off_links([service = std::move(service), deadline, done = on_actor(std::move(finish)),
                         kept = std::make_shared<std::tuple<wire::Call, call_control>>(
                             std::move(call), std::move(control))]() mutable {
    auto& [its_call, its_control] = *kept;
    service->execute(std::move(its_call), deadline, std::move(its_control), std::move(done));
  });
}

std::unique_ptr<key_memory> cluster_driver::memory_of(const std::string& name) {
  return make_node_memory(std::make_shared<stored_key_home>(desired_->services.at(name),
                                                            links_.home()->served_slots, actor_),
                          hub_, actors_);
}

void cluster_driver::set_lease(const std::string& name, std::uint64_t fencing,
                               time_point valid_until) {
  if (const auto* service = desired_->find(name)) service->set_lease(fencing, valid_until);
}

std::uint32_t cluster_driver::load() const {
  std::uint64_t open = 0;
  for (const auto& [name, service] : desired_->services) {
    const bool is_version =
        name.find('@') != std::string::npos;  // Its service counts its requests.
    if (service->client && !is_version) open += service->client->open_requests();
  }
  return static_cast<std::uint32_t>(open);
}

wire::ServiceLoad cluster_driver::load_of(const std::string& name) const {
  wire::ServiceLoad report;
  const local_service* service = desired_->find(name);
  if (service == nullptr || !service->client) return report;
  desired_->write_load(*service, report);
  if (const auto ejection = ejection_of(name)) report.set_failing(ejection->reports_failure());
  return report;
}

void cluster_driver::set_spill_threshold(const std::string& name, double calls_per_worker) {
  if (const local_service* service = desired_->find(name))
    service->set_spill_threshold(calls_per_worker);
}

// SQLite has one writer at a time. With PostgreSQL, one connection is for leases, one for writes and one for claims.
// Those that stall share the rest.
std::size_t cluster_driver::max_stalled_commits(const group_commit& other) const {
  const store_section& settings = hub_->store().implementation()->settings;
  const std::size_t taken = 2 + std::max<std::size_t>(other.open(), 1);
  return settings.postgresql.empty() ? 0
                                     : std::max<std::size_t>(taken, settings.connections) - taken;
}

void cluster_driver::review() {
  review_ejections();
  key_writes_.advance();
  key_claims_.advance();
}

void cluster_driver::commit_group(group_commit::group writes, lease_store::callback done) {
  hub_->note_store_use(store_use::keys);
  const auto shared = hub_->store().implementation();
  hub_->threads().store.run<store_response>(
      2 * shared->settings.timeout,
      [shared, owner = owner_, writes = std::move(writes)] {
        return writes->front().kind == store_request::action::claim_key
                   ? claim_keys_in(shared->pool, *writes, owner)
                   : write_keys_in(shared->pool, *writes);
      },
      on_actor(std::move(done)));
}

void cluster_driver::execute(store_request request, lease_store::callback done) {
  using action = store_request::action;
  const auto shared = hub_->store().implementation();
  if (group_commit::accepts(request))
    return key_writes_.submit(std::move(request), 2 * shared->settings.timeout, std::move(done));
  if (request.kind == action::claim_key)
    return key_claims_.submit(std::move(request), 2 * shared->settings.timeout, std::move(done));
  if (request.kind == action::build_indexes) {
    return hub_->threads().store.run<store_response>(
        index_build_time,
        [shared, request] { return build_indexes_in(shared->pool, shared->settings, request); },
        on_actor(std::move(done)));
  }
  const auto lease_time = hub_->settings().lease_time;
  const auto* service = desired_->find(request.lease);
  const auto slot = service == nullptr ? nullptr : service->lease;
  const bool is_release = request.kind == action::release;
  const bool is_urgent = slot || request.kind == action::decide_split;
  lease_store::callback respond = on_actor(std::move(done));
  if (slot && !is_release && slot->has_failed_within(2 * lease_time)) {
    return respond(error{errc::fenced, "its worker cannot be made on this node"});
  }
  const auto work = [shared, lease_time, owner = owner_, request = std::move(request)] {
    return execute_in(shared->pool, request, owner, lease_time);
  };
  const auto submit = [threads = is_urgent ? hub_->threads().leases : hub_->threads().store, work,
                       respond, max_time = 2 * shared->settings.timeout] {
    threads.run<store_response>(max_time, work, respond);
  };
  // The work of a singleton ends before its successor begins, unless it outlasts the lease.
  if (slot && is_release) return slot->when_returned(submit);
  submit();
}

}  // namespace troupe::cluster
