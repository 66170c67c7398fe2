#pragma once

#include <memory>
#include <troupe/handler.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/module/actor_clock.hpp>
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/calls/service_job.hpp"
#include "runtime/service/own_service.hpp"
#include "runtime/service/service_host.hpp"
#include "runtime/service/worker/request_screen.hpp"
#include "runtime/service/worker/worker_lane.hpp"
#include "runtime/service/worker/worker_overlap.hpp"

namespace troupe::detail {

/// From a worker to itself: more timers are due.
using timers_atom = caf::atom_constant<caf::atom("timers")>;

using service_worker_actor =
    caf::typed_actor<caf::replies_to<service_job>::with<service_response>,
                     caf::reacts_to<posted_function>, caf::reacts_to<tick_atom>,
                     caf::reacts_to<wake_atom>, caf::reacts_to<timers_atom>>;

/// What one incarnation of a worker is made from.
struct worker_dependencies {
  std::function<std::unique_ptr<any_worker>(worker_context&)> make_worker;
  worker_context context;
  std::shared_ptr<service_host> host;
  actor_clock time = {};
  // A worker that blocks may do so in its constructor, too, so that runs on the worker's thread.
  bool has_own_thread = false;
  bool repeats_begun_requests = true;             // see `service_options::idempotent`
  shared_attributes as_caller = {};               // see `worker_scope`
  duration timer_time = std::chrono::seconds(1);  // for each run of a timer or a callback
  duration hang_time{0};                          // see `service_options`
  std::function<void()> on_hang = {};
  caf::actor_addr supervisor = {};
  std::shared_ptr<tracer> traces = {};
  std::shared_ptr<dispatcher> calls = {};  // null for a `bare_worker`
  // Up to this time for a request, another worker would be of no use. `nullopt` for `blocking` ones.
  std::optional<duration> quick_time = {};
  code_site site = {};
  decltype(worker_queue::schedule) schedule = nullptr;
  // The ejections in a row, over all incarnations.
  std::shared_ptr<std::atomic<std::uint32_t>> ejections = {};
  std::shared_ptr<const request_screen> screen = {};  // null without a cluster
  std::shared_ptr<worker_overlap> overlap = {};       // null if its successor must wait for its end
  std::uint32_t service_id = 0;
  std::shared_ptr<const own_service> self = {};
  std::shared_ptr<worker_lane> lane = {};  // null unless its service has keys in memory
};

}  // namespace troupe::detail
