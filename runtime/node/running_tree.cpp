#include "runtime/node/running_tree.hpp"

#include <troupe/module/blocking_query.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/mix.hpp>

#include <array>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>

namespace troupe::detail {

namespace {

constexpr auto start_timeout = std::chrono::seconds(10);

// Orderly ends belong to every stop and only matter for debugging. Unexpected ends are warnings.
log_level level_of(const supervision::lifecycle_event& event) noexcept {
  const bool orderly = !event.reason || event.reason.code == errc::stopping;
  if (event.type == supervision::lifecycle_event::kind::gave_up) return log_level::error;
  return orderly ? log_level::debug : log_level::warn;
}

void write(const logger& log, const supervision::lifecycle_event& event) {
  const std::array<log_field, 3> fields{
      log_field{"path", event.path.empty() ? "node" : event.path},
      log_field{"incarnation", std::to_string(event.incarnation.value)},
      log_field{"reason", event.reason.text}};
  log.write(level_of(event), to_string(event.type), fields, {event.killer, {}});
}

}  // namespace

// The ids of HTTP requests begin at `boot` itself, and those of other requests must differ.
std::uint64_t running_tree::new_seed() const {
  return world_ ? std::random_device{}() : mix(simulated_boot_, 0);
}

running_tree::running_tree(const node_section& settings, logger log, const system_extension& extend,
                           const std::optional<simulated_process>& simulated)
    : stop_time_(settings.stop_time),
      log_(std::move(log)),
      lifecycle_(std::make_shared<node_lifecycle>()),
      world_(simulated ? nullptr : std::make_unique<actor_world>(settings, extend)),
      system_(simulated ? simulated->system : world_->system),
      clock_(simulated ? simulated->thread_time : std::make_shared<thread_clock>()),
      work_(simulated ? simulated->work : nullptr),
      surroundings_(simulated ? simulated->surroundings : simulated_services{}),
      simulated_boot_(simulated ? simulated->boot : 0) {
  // Creating the actor system has used it as well. `start` may never be called, if a port is in use.
  const foreign_thread_guard guard;
}

void running_tree::start(supervision::supervisor_plan plan,
                         supervision::tree_environment environment) {
  for (const supervision::supervised_child& child : plan.children) {
    auto& entry = earlier_snapshot_.entries.emplace_back();
    entry.path = child.spec.id;
    entry.running = true;
  }
  environment.decorate = [holders = holders_, decorate = std::move(environment.decorate)](
                             const std::string& path, const caf::actor& spawned) {
    auto decorated = decorate ? decorate(path, spawned) : spawned;
    holders->add(path, spawned);
    return decorated;
  };
  environment.log = [log = log_, holders = holders_, observe = std::move(environment.log)](
                        const supervision::lifecycle_event& event) {
    if (event.type == supervision::lifecycle_event::kind::ended) holders->remove(event.path);
    write(log, event);
    if (observe) observe(event);
  };
  const foreign_thread_guard guard;
  root_ = supervision::spawn_root(system_, std::move(plan), std::move(environment));
  // The root has no supervisor that would restart it.
  root_->attach_functor([lifecycle = lifecycle_, log = log_](const caf::error& reason) {
    if (lifecycle->give_up()) log.error("node_dead", {{"reason", to_error(reason).text}});
  });
  const auto started =
      query<caf::atom_value>(*this, root_, start_timeout, supervision::start_atom::value);
  if (!started) throw std::runtime_error("the node's tree did not start: " + started.error().text);
  if (!lifecycle_->finish_start()) {
    throw std::runtime_error("the node's tree gave up as soon as it ran");
  }
}

template <class Response, class Request>
std::optional<Response> running_tree::query_root(Request request) const {
  const auto permit = lifecycle_->enter();
  if (!permit) return std::nullopt;
  auto response = query<Response>(*this, root_, query_timeout, request);
  if (response) return *std::move(response);
  log_.warn("root_did_not_answer", {{"reason", response.error().text}});
  return std::nullopt;
}

// An actor of a simulation cannot wait. It gets the response to its previous question.
tree_snapshot running_tree::earlier_snapshot() const {
  const auto permit = lifecycle_->enter();
  if (!permit) return {};
  if (const auto response = next_snapshot_ ? next_snapshot_->wait_until({}) : std::nullopt) {
    earlier_snapshot_ = *response ? **response : tree_snapshot{};
  } else if (next_snapshot_ && clock_->now() < snapshot_deadline_) {
    return earlier_snapshot_;
  } else if (next_snapshot_) {
    earlier_snapshot_ = {};
  }
  next_snapshot_ = send_query<tree_snapshot>(system_, root_, supervision::snapshot_atom::value);
  snapshot_deadline_ = clock_->now() + query_timeout;
  return earlier_snapshot_;
}

tree_snapshot running_tree::snapshot() const {
  if (work_ && work_->check_blocking()) return earlier_snapshot();
  return query_root<tree_snapshot>(supervision::snapshot_atom::value).value_or(tree_snapshot{});
}

std::optional<supervision::supervision_report> running_tree::counters() const {
  return query_root<supervision::supervision_report>(supervision::counters_atom::value);
}

result<held_by_path> running_tree::held() const {
  const auto permit = lifecycle_->enter();
  if (!permit) return permit.error();
  return holders_->query_all(*this);
}

std::string running_tree::running_actors() const {
  const auto tree =
      query<tree_snapshot>(*this, root_, query_timeout, supervision::snapshot_atom::value);
  if (!tree) return "not known: the root does not answer";
  std::string paths;
  for (const auto& entry : tree->entries) {
    if (entry.running && !entry.supervisor) paths += (paths.empty() ? "" : " ") + entry.path;
  }
  return paths;
}

bool running_tree::stop_root() {
  if (!root_) return true;
  const auto stopped =
      query<caf::atom_value>(*this, root_, stop_time_, supervision::stop_atom::value);
  if (stopped || stopped.error().code != errc::deadline_exceeded) return true;
  log_.error("actors_left_behind", {{"paths", running_actors()}});
  // Members stop one after another, so most of them were not even asked yet.
  caf::anon_send_exit(root_, caf::exit_reason::kill);
  return false;
}

// The destructor of the actor system waits for every actor, also for those that the program has
// spawned itself.
bool running_tree::destroy_system() {
  { const foreign_thread_guard guard; }  // The program may have used the system on this thread.
  const auto destroyed = std::make_shared<awaited_value<bool>>();
  const auto must_stay = std::make_shared<awaited_value<bool>>();
  std::thread destroyer([world = std::move(world_), destroyed, must_stay]() mutable {
    if (world->system.await_actors_before_shutdown()) world->system.await_all_actors_done();
    // The program's actor ends on the thread that drops its last handle. CAF counts it as done, and then
    // still uses the system's clock there, so no later time is safe for the destructor.
    if (must_stay->ready()) static_cast<void>(world.release());
    world.reset();
    destroyed->set(true);
  });
  const duration patience = has_lost_threads_ ? std::chrono::milliseconds(100) : stop_time_;
  if (destroyed->wait_until(std::chrono::steady_clock::now() + patience)) {
    destroyer.join();
    return true;
  }
  if (!has_lost_threads_) must_stay->set(true);
  destroyer.detach();
  log_.error(
      "actor_system_left_behind",
      {{"reason", has_lost_threads_ ? "threads of workers hang"
                                    : "the program still uses actors that it has spawned itself"}});
  return false;
}

void running_tree::stop(const std::function<void()>& release_handles) {
  lifecycle_->close();
  const bool ended = stop_root();
  root_ = nullptr;
  release_handles();
  if (ended) {
    left_actors_ = world_ && !destroy_system();
  } else {
    left_actors_ = true;
    static_cast<void>(world_.release());  // the actors that are left may still use it
  }
}

}  // namespace troupe::detail
