#include "runtime/service/service_roster.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "runtime/service/calls/dispatcher.hpp"

namespace troupe::detail {
namespace {

// A served model is not ready while a reason begins with "BRANCH is down".
std::string start_problem(const std::string& branch, const worker_starts::failure& failure) {
  return failure.is_total ? concat({branch, " is down: ", failure.reason}) : failure.reason;
}

// The text of an error may quote a request, so only its code is shown.
std::string call_problem(const std::string& node, const recent_failures::summary& recent) {
  const std::string counts =
      concat({std::to_string(recent.failures), " of the last ", std::to_string(recent.calls),
              " calls have failed or were shed on ", node});
  return concat({counts, "; last error: ",
                 recent.last_code == errc::none ? "rejected" : to_string(recent.last_code)});
}

}  // namespace

void worker_starts::note_success(const std::string& worker, std::stop_token stop) {
  const std::lock_guard hold(lock_);
  failed_.erase(worker);
  started_[worker] = std::move(stop);
}

void worker_starts::note_failure(const std::string& worker, std::string reason) {
  const std::lock_guard hold(lock_);
  failed_[worker] = std::move(reason);
}

void worker_starts::forget(const std::string& worker) {
  const std::lock_guard hold(lock_);
  failed_.erase(worker);
  started_.erase(worker);
}

bool worker_starts::has_started(const std::string& worker) const {
  const std::lock_guard hold(lock_);
  return started_.contains(worker) && !failed_.contains(worker);
}

std::optional<worker_starts::failure> worker_starts::current_failure() const {
  const std::lock_guard hold(lock_);
  if (failed_.empty() || started_.empty()) return std::nullopt;
  const auto is_lost = [this](const auto& entry) {
    return entry.second.stop_requested() || failed_.contains(entry.first);
  };
  const auto& [worker, reason] = *failed_.begin();
  return failure{concat({worker, " cannot start: ", reason}),
                 std::ranges::all_of(started_, is_lost)};
}

// A `bare_worker` is a member of its group, for which the supervision tree speaks.
void report_starts(service_definition& definition, std::shared_ptr<worker_starts> starts) {
  definition.make_worker = [make = std::move(definition.make_worker), starts = std::move(starts),
                            is_bare = definition.is_bare](worker_context& context) {
    if (is_bare) return make(context);
    const std::string path = context.path;  // A constructor may move from its context.
    const std::stop_token stop = context.stop;
    try {
      std::unique_ptr<any_worker> worker = make(context);
      starts->note_success(path, stop);
      return worker;
    } catch (...) {
      starts->note_failure(path, text_of(std::current_exception()));
      throw;
    }
  };
}

void service_roster::add(branch added) {
  const std::lock_guard hold(lock_);
  pruner_.prune(branches_, [](const branch& listed) { return listed.starts.expired(); });
  branches_.push_back(std::move(added));
}

std::vector<service_roster::branch> service_roster::branches() const {
  const std::lock_guard hold(lock_);
  return branches_;
}

std::shared_ptr<worker_starts> service_roster::starts_of(const dispatcher& calls) const {
  const std::lock_guard hold(lock_);
  const std::weak_ptr<const dispatcher> wanted = calls.weak_from_this();
  for (auto listed = branches_.crbegin(); listed != branches_.crend(); ++listed) {
    if (!listed->calls.owner_before(wanted) && !wanted.owner_before(listed->calls))
      return listed->starts.lock();
  }
  throw std::logic_error("a branch has workers before it is listed");
}

void service_roster::mark_built_in(const std::string& path) {
  const std::lock_guard hold(lock_);
  built_in_.insert(path);
}

void service_roster::release_name(const std::string& path, const service_client* yielding) {
  const std::lock_guard hold(lock_);
  built_in_.erase(path);
  for (branch& listed : branches_) {
    if (listed.path == path) listed.serves_program = listed.client.lock().get() != yielding;
  }
}

bool service_roster::is_built_in(std::string path) const {
  const std::lock_guard hold(lock_);
  while (!built_in_.contains(path)) {
    const std::size_t slash = path.rfind('/');
    if (slash == std::string::npos) return false;
    path.resize(slash);
  }
  return true;
}

std::vector<component_health> service_roster::health_report(const std::string& node) const {
  std::vector<component_health> out;
  for (const branch& listed : branches()) {
    const std::shared_ptr<worker_starts> starts = listed.starts.lock();
    const std::shared_ptr<dispatcher> calls = listed.calls.lock();
    if (!starts || !calls) continue;
    std::vector<std::string> problems;
    if (const auto failure = starts->current_failure())
      problems.push_back(start_problem(listed.path, *failure));
    for (const std::string& worker : calls->ejected_workers())
      problems.push_back(concat({worker, " is ejected"}));
    if (!problems.empty())
      out.push_back({concat({listed.path, "/workers"}), health::degraded, join(problems, "; ")});
    const std::shared_ptr<const service_metrics> metrics = listed.metrics.lock();
    if (const auto failing = metrics ? metrics->failing_majority() : std::nullopt)
      out.push_back(
          {concat({listed.path, "/calls"}), health::degraded, call_problem(node, *failing)});
  }
  return out;
}

// Anybody may read the reason, so it names neither a service nor a cause.
error service_roster::check_readiness() const {
  const std::lock_guard hold(lock_);
  error problem;
  for (const branch& listed : branches_) {
    const std::shared_ptr<worker_starts> starts = listed.starts.lock();
    if (!starts || !listed.serves_program) continue;
    const std::optional<worker_starts::failure> failure = starts->current_failure();
    if (!failure || !failure->is_total) return {};
    problem = {errc::unavailable, "no service has a worker that can start; see /health"};
  }
  return problem;
}

}  // namespace troupe::detail
