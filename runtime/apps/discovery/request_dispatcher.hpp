#pragma once

#include <troupe/log.hpp>
#include <troupe/module/node_lifecycle.hpp>
#include <troupe/module/request_id_generator.hpp>
#include <troupe/module/thread_clock.hpp>

#include <functional>
#include <memory>
#include <optional>

#include "runtime/apps/discovery/added_rules.hpp"
#include "runtime/apps/discovery/node_directory.hpp"
#include "runtime/apps/discovery/open_calls.hpp"
#include "runtime/apps/discovery/process_cache.hpp"

namespace troupe::detail {

/// Accepts the requests of threads outside the actor system. Answers repeated ones from the process
/// cache, on the calling thread, and sends all others to the ingress. Thread-safe.
class request_dispatcher {
 public:
  using callback = std::function<void(discovery_outcome)>;

  struct dependencies {
    const node_lifecycle& lifecycle;
    std::shared_ptr<const node_directory> directory;
    std::shared_ptr<process_cache> cache;  // null if it is disabled
    outcome_metrics outcomes;
    logger log;
    std::uint64_t boot = 0;  // see `request_id_generator`
    std::shared_ptr<const thread_clock> clock = std::make_shared<thread_clock>();
    std::shared_ptr<tracer> traces = {};
    std::shared_ptr<const added_rules> rules = {};
  };

  explicit request_dispatcher(dependencies deps);

  /// Generates the ids that are missing.
  void assign_ids(discovery_request& request) { ids_.assign(request.id, request.trace); }
  /// Calls `done` with the error of a request that was not sent.
  void reject(const discovery_request& request, error reason, const callback& done) const;
  /// Calls `done` exactly once, see `node::discover`.
  void discover(discovery_request request, callback done);
  /// The same for a client that allows far less time than the objectives are promised for. If the time is
  /// not enough, that does not count against them.
  void discover_with_short_deadline(discovery_request request, callback done);
  /// Counts a request that the node has rejected before it came here, in the metrics and against the
  /// objective for deadlines, and as a sign of overload.
  void count_rejection() const;
  /// The ingress enforces the rate limits, so while there are any, every request must pass through it.
  void bypass_cache(bool bypass) noexcept { bypasses_cache_ = bypass; }

  [[nodiscard]] std::uint64_t open_requests() const { return open_->size(); }
  /// Waits until all requests are answered, or `until` is reached.
  void drain(time_point until);
  /// Answers all open requests with `stopping`, before the tree is stopped.
  void answer_open_requests();

 private:
  struct rejection_counter;

  void dispatch(discovery_request request, callback done, bool has_short_deadline);
  [[nodiscard]] std::optional<discovery_outcome> accept(discovery_request& request,
                                                        time_point accepted, callback& done,
                                                        bool has_short_deadline);
  [[nodiscard]] std::optional<discovery_result_ptr> find_cached(const coordinator_job& job);
  void submit(coordinator_job job, callback done, bool has_short_deadline);
  [[nodiscard]] bool wait_for_answers(time_point until);

  dependencies deps_;
  std::shared_ptr<open_calls> open_ = std::make_shared<open_calls>();
  request_id_generator ids_;
  std::shared_ptr<const rejection_counter> rejections_;  // shared with open requests
  std::atomic<bool> bypasses_cache_ = false;
};

}  // namespace troupe::detail
