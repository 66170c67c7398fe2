#include "runtime/service/worker_pool.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <tuple>

#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/group_orders.hpp"
#include "runtime/supervision/managed_supervisor.hpp"

namespace troupe::detail {

void worker_pool::configure(const worker_counts& counts) {
  std::unique_lock hold(lock_);
  const std::uint32_t workers = counts.workers;
  const std::uint32_t max_workers = counts.max_workers > 0 ? counts.max_workers : workers;
  const std::uint32_t min_workers =
      counts.min_workers > 0 ? counts.min_workers : std::min(workers, max_workers);
  max_size_ = max_workers;
  // New bounds do not take away the workers that the load needs.
  scaler_ = {min_workers, max_workers, workers_.empty() ? workers : scaler_.target()};
  const auto router = caf::actor_cast<caf::actor>(router_);
  hold.unlock();
  if (router) caf::anon_send(router, resize_atom::value);
}

std::uint32_t worker_pool::target() const {
  const std::lock_guard hold(lock_);
  return scaler_.target();
}

supervision::spawn_function worker_pool::adopt(supervision::supervisor_plan plan,
                                               child_factory make_worker) {
  const std::lock_guard hold(lock_);
  make_worker_ = std::move(make_worker);
  for (supervision::supervised_child& child : std::exchange(plan.children, {}))
    workers_.emplace(workers_.size() + 1, worker{std::move(child), phase::serving});
  return [self = shared_from_this(), plan = std::move(plan)](supervision::spawn_context& context) {
    return self->spawn_supervisor(plan, context);
  };
}

// A worker that has never started would keep the branch from becoming ready, so a later step adds it again.
caf::actor worker_pool::spawn_supervisor(supervision::supervisor_plan plan,
                                         supervision::spawn_context& context) {
  const std::lock_guard hold(lock_);
  for (const auto& [number, member] : workers_) {
    *member.is_gone = member.state != phase::serving;
    if (member.state == phase::serving) plan.children.push_back(member.child);
  }
  forget_gone();
  publish_capacity();
  caf::actor spawned = supervision::spawn_managed_supervisor(
      std::move(plan), context,
      [self = shared_from_this()](const std::string& id) { return !self->serves(id); });
  supervisor_.set(spawned);
  supervisor_path_ = context.path;
  return spawned;
}

bool worker_pool::serves(const std::string& id) const {
  const std::lock_guard hold(lock_);
  const auto found = workers_.find(std::stoul(id.substr(id.rfind('-') + 1)));
  return found != workers_.end() && found->second.state == phase::serving;
}

void worker_pool::attach(const caf::actor_addr& router) {
  const std::lock_guard hold(lock_);
  router_ = router;
  supervisor_.set(nullptr);  // Each router is followed by a new one.
}

void worker_pool::detach(const caf::actor_addr& router) {
  const std::lock_guard hold(lock_);
  if (router != router_) return;
  router_ = nullptr;
  supervisor_.set(nullptr);
}

bool worker_pool::needs_steps() const {
  const std::lock_guard hold(lock_);
  return !scaler_.is_fixed() || workers_.size() != scaler_.target() ||
         count(phase::serving) != workers_.size();
}

void worker_pool::step(routing::job_router& router) {
  const caf::actor supervisor = supervisor_.get();
  if (!supervisor || !deps_.started->ready()) return;
  const time_point now = router.read_clock();
  routing::worker_set& routed = router.workers_at(now);
  if (const auto permit = deps_.host->enter()) {
    const std::lock_guard hold(lock_);
    forget_gone();
    scaler_.record({routed.running(), routed.occupied(now), router.waiting()}, now);
    const std::size_t wanted = scaler_.target();
    const std::size_t present = count(phase::starting) + count(phase::serving);
    if (present != wanted) {
      deps_.log.info("workers_changing", {{"path", supervisor_path_},
                                          {"from", std::to_string(present)},
                                          {"to", std::to_string(wanted)}});
      present < wanted ? grow(wanted - present, routed) : shrink(present - wanted, routed, now);
    }
    for (auto& [number, member] : workers_) advance(member, routed);
    publish_capacity();
  }
  router.continue_sending(now);  // It may call callbacks of the program.
}

void worker_pool::grow(std::size_t missing, routing::worker_set& routed) {
  for (auto& [number, member] : workers_) {
    if (missing == 0 || member.state != phase::draining) continue;
    member.state = phase::starting;
    --missing;
  }
  for (std::size_t number = 1; missing > 0; ++number) {
    if (workers_.contains(number)) continue;
    const worker& added =
        workers_.emplace(number, worker{make_worker_(worker_id(number))}).first->second;
    deps_.starts->forget(path_of(added));
    set_cordoned(added, true, routed);
    // Only a supervisor that ends rejects the order, and the next one gets it again.
    post_order(
        *deps_.host, supervisor_.get(), [](const error&) {}, supervision::start_child{added.child});
    --missing;
  }
}

// Those that do not serve yet go first, then the broken ones, and then those with the highest numbers.
void worker_pool::shrink(std::size_t surplus, const routing::worker_set& routed, time_point now) {
  std::vector<std::tuple<bool, bool, std::size_t>> ranking;
  for (const auto& [number, member] : workers_) {
    if (member.state > phase::serving) continue;
    const std::string path = path_of(member);
    const bool works = deps_.starts->has_started(path) && routed.is_healthy(path, now);
    ranking.emplace_back(member.state == phase::starting, !works, number);
  }
  std::ranges::sort(ranking);
  for (const auto& [is_starting, is_broken, number] : std::span(ranking).last(surplus))
    workers_.at(number).state = phase::draining;
}

void worker_pool::advance(worker& member, routing::worker_set& routed) {
  if (member.state == phase::starting && deps_.starts->has_started(path_of(member))) {
    set_cordoned(member, false, routed);
    member.state = phase::serving;
  }
  if (member.state != phase::draining) return;
  set_cordoned(member, true, routed);
  if (routed.has_jobs(path_of(member))) return;
  member.state = phase::stopping;
  // After an error, the worker ends with its supervisor.
  post_order(
      *deps_.host, supervisor_.get(), [is_gone = member.is_gone](const error&) { *is_gone = true; },
      supervision::stop_atom::value, member.child.spec.id);
}

void worker_pool::set_cordoned(const worker& member, bool is_cordoned,
                               routing::worker_set& routed) const {
  const std::string path = path_of(member);
  is_cordoned ? routed.cordon(path) : routed.uncordon(path);
  deps_.calls->publish_cordon(routed.cordoned());
}

void worker_pool::forget_gone() {
  std::erase_if(workers_, [this](const auto& entry) {
    const bool is_gone = *entry.second.is_gone;
    if (is_gone) deps_.starts->forget(path_of(entry.second));
    return is_gone;
  });
}

// The calls of a draining worker are open too, and must not take the room of others.
void worker_pool::publish_capacity() const {
  deps_.calls->set_capacity(deps_.requests_per_worker *
                            (count(phase::serving) + count(phase::draining)));
}

std::size_t worker_pool::count(phase state) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      workers_, [state](const auto& entry) { return entry.second.state == state; }));
}

std::string worker_pool::path_of(const worker& member) const {
  return concat({supervisor_path_, "/", member.child.spec.id});
}

}  // namespace troupe::detail
