#include "actors/apps/discovery/cache/store_link_actor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cache {

namespace {

constexpr duration max_tick = std::chrono::milliseconds(100);
constexpr duration min_delay = std::chrono::milliseconds(1);

const char* text_of(store_pipeline::rejection reason) noexcept {
  switch (reason) {
    case store_pipeline::rejection::none: return "";
    case store_pipeline::rejection::not_connected: return "the shared cache is not connected";
    case store_pipeline::rejection::open: return "the shared cache fails: its breaker is open";
    case store_pipeline::rejection::full: return "too many calls wait for the shared cache";
  }
  return "";
}

caf::error unconfirmed(const std::string& problem) {
  return make_error(
      error{errc::unavailable, concat({"the shared cache has not confirmed the invalidation (",
                                       problem, "); this node repeats it until it succeeds"})});
}

}  // namespace

store_link_state::store_link_state(handle::pointer self, store_pipeline::options limits,
                                   dependencies deps)
    : self_(self), deps_(std::move(deps)), pipeline_(limits), io_(deps_.connect()) {
  deps_.invalidations->lost();
}

store_link_state::~store_link_state() { io_->stop(); }

caf::result<store_value> store_link_state::get(const store_get& request) {
  const auto now = deps_.time.now(self_);
  const auto begun = pipeline_.begin(sizeof(store_get), now);
  if (begun.call == 0) {
    deps_.metrics->rejected();
    return make_error(errc::unavailable, text_of(begun.reason));
  }
  auto response = self_->make_response_promise<store_value>();
  request_keys_.emplace(begun.call, open_.add(response, now));
  io_->submit(begun.call, request);
  arm(now);
  return response;
}

void store_link_state::put(const store_put& request) {
  if (!request.bytes) return;
  if (request.bytes->size() > deps_.value_limit_bytes) return deps_.metrics->too_large();
  const auto now = deps_.time.now(self_);
  const auto begun = pipeline_.begin(request.bytes->size(), now);
  if (begun.call == 0) return deps_.metrics->rejected();
  io_->submit(begun.call, request);
  arm(now);
}

void store_link_state::fail(std::uint64_t call, errc code, const char* reason) {
  const auto found = request_keys_.extract(call);
  if (!found.empty()) open_.answer(found.mapped(), make_error(code, reason));
}

void store_link_state::handle_reply(const store_reply& reply) {
  using kind = store_reply::kind;
  const auto now = deps_.time.now(self_);
  if (deps_.invalidations->is_open(reply.call)) return handle_forgotten(reply, now);
  switch (reply.type) {
    case kind::up:
      pipeline_.connected();
      last_down_reason_.clear();
      deps_.log.info("shared_cache_up", {});
      send_forget(now);
      break;
    case kind::down: handle_down(reply.reason, now); break;
    case kind::value:
    case kind::done:
      if (!pipeline_.end(reply.call, true, now)) break;
      if (const auto found = request_keys_.extract(reply.call); !found.empty()) {
        reply.bytes ? deps_.metrics->hit() : deps_.metrics->miss();
        open_.answer(found.mapped(), store_value{reply.bytes, reply.ttl});
      } else {
        deps_.metrics->written();
      }
      break;
    case kind::rejected:
    case kind::lost: handle_failure(reply, now); break;
  }
  deps_.metrics->update(pipeline_);
}

void store_link_state::handle_down(const std::string& reason, time_point now) {
  for (const auto call : pipeline_.disconnected(now)) {
    deps_.metrics->lost();
    fail(call, errc::unavailable, "the connection to the shared cache broke");
  }
  // The same reason is logged once, not at each attempt to connect.
  if (std::exchange(last_down_reason_, reason) != reason) {
    deps_.log.warn("shared_cache_down", {{"reason", reason}});
  }
  deps_.invalidations->lost();
  send_forget(now);
}

void store_link_state::handle_failure(const store_reply& reply, time_point now) {
  const bool is_rejected = reply.type == store_reply::kind::rejected;
  const std::string code = reply.reason.substr(0, reply.reason.find(' '));
  if (!code.empty() && std::exchange(last_error_code_, code) != code)
    deps_.log.warn("shared_cache_error", {{"reason", reply.reason}});
  // A store that rejects a call does respond, so the breaker records a success.
  if (!pipeline_.end(reply.call, is_rejected, now)) return;
  is_rejected ? deps_.metrics->failed() : deps_.metrics->lost();
  fail(reply.call, errc::unavailable, "the shared cache did not execute the call");
}

void store_link_state::send_forget(time_point now) {
  if (deps_.invalidations->size() == 0) return;
  if (!pipeline_.is_connected()) {
    return report_invalidation(last_down_reason_.empty() ? "it is not connected"
                                                         : last_down_reason_);
  }
  if (const auto next = deps_.invalidations->begin(now))
    io_->submit(next->call, store_forget{next->model_version});
  arm(now);
}

void store_link_state::handle_forgotten(const store_reply& reply, time_point now) {
  if (reply.type == store_reply::kind::done) {
    deps_.metrics->written();
    deps_.invalidations->succeeded();
    if (deps_.invalidations->size() == 0) report_invalidation({});
  } else {
    reply.type == store_reply::kind::lost ? deps_.metrics->lost() : deps_.metrics->failed();
    deps_.invalidations->failed(now);
    report_invalidation(reply.reason.empty() ? "the call was lost" : reply.reason);
  }
  send_forget(now);
}

// An empty `problem` means that all invalidations have succeeded.
void store_link_state::report_invalidation(const std::string& problem) {
  while (const auto key = confirmations_.first_due(time_point::max())) {
    problem.empty() ? confirmations_.answer(*key, confirm_atom::value)
                    : confirmations_.answer(*key, unconfirmed(problem));
  }
  if (std::exchange(invalidation_problem_, problem) == problem) return;
  problem.empty() ? deps_.log.info("shared_cache_invalidated", {})
                  : deps_.log.warn("shared_cache_not_invalidated", {{"reason", problem}});
}

caf::result<confirm_atom> store_link_state::confirm() {
  if (deps_.invalidations->size() == 0) return confirm_atom::value;
  if (!pipeline_.is_connected()) return unconfirmed(invalidation_problem_);
  auto response = self_->make_response_promise<confirm_atom>();
  confirmations_.add(response, deps_.time.now(self_) + confirmation_timeout);
  return response;
}

void store_link_state::tick() {
  const auto now = deps_.time.now(self_);
  static_cast<void>(alarm_.rang(now));
  for (const auto call : pipeline_.overdue(now)) {
    deps_.metrics->timed_out();
    fail(call, errc::deadline_exceeded, "the shared cache did not answer in time");
  }
  if (confirmations_.first_due(now)) report_invalidation("it has not finished within 2 s");
  if (pipeline_.detect_stuck(now) || deps_.invalidations->detect_stuck(now)) {
    deps_.log.warn("shared_cache_stuck", {{"calls", std::to_string(pipeline_.in_flight())}});
    io_->drop();
  }
  deps_.metrics->update(pipeline_);
  send_forget(now);
  if (pipeline_.in_flight() > 0) arm(now);
}

void store_link_state::arm(time_point now) {
  const auto due = std::min(pipeline_.next_due().value_or(time_point::max()), now + max_tick);
  if (const auto delay = alarm_.set(due, now, min_delay)) {
    deps_.time.send_after(self_, *delay, tick_atom::value);
  }
}

store_link_state::handle::behavior_type store_link_state::make_behavior() {
  io_->start([self = caf::actor_cast<caf::weak_actor_ptr>(self_)](store_reply reply) {
    if (const auto link = caf::actor_cast<caf::strong_actor_ptr>(self)) {
      caf::anon_send(caf::actor_cast<cache_store_actor>(link), std::move(reply));
    }
  });
  return {
      [this](const store_get& request) { return get(request); },
      [this](const store_put& request) { put(request); },
      [this](const store_forget& request) {
        deps_.invalidations->add(request.model_version);
        send_forget(deps_.time.now(self_));
      },
      [this](const store_reply& reply) { handle_reply(reply); },
      [this](breaker_query) { return pipeline_.status(deps_.time.now(self_)); },
      [this](breaker_order order) {
        const auto now = deps_.time.now(self_);
        pipeline_.apply(order, now);
        deps_.metrics->update(pipeline_);
        return pipeline_.status(now);
      },
      [this](tick_atom) { tick(); },
      [this](confirm_atom) { return confirm(); },
  };
}

}  // namespace troupe::cache
