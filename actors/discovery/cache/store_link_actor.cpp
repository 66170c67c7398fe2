#include "actors/discovery/cache/store_link_actor.hpp"

#include <troupe/module/actor_base.hpp>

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

}  // namespace

store_link_state::store_link_state(handle::pointer self, store_pipeline::options limits,
                                   dependencies deps)
    : self_(self), deps_(std::move(deps)), pipeline_(limits), io_(deps_.connect()) {}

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
  switch (reply.type) {
    case kind::up:
      pipeline_.connected();
      last_down_reason_.clear();
      deps_.log.info("shared_cache_up", {});
      break;
    case kind::down:
      for (const auto call : pipeline_.disconnected(now)) {
        deps_.metrics->lost();
        fail(call, errc::unavailable, "the connection to the shared cache broke");
      }
      // The same reason is logged once, not at each attempt to connect.
      if (std::exchange(last_down_reason_, reply.reason) != reply.reason) {
        deps_.log.warn("shared_cache_down", {{"reason", reply.reason}});
      }
      break;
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
    case kind::lost:
      // A store that rejects a call does respond, so the breaker records a success.
      if (!pipeline_.end(reply.call, reply.type == kind::rejected, now)) break;
      reply.type == kind::lost ? deps_.metrics->lost() : deps_.metrics->failed();
      fail(reply.call, errc::unavailable, "the shared cache did not execute the call");
      break;
  }
  deps_.metrics->update(pipeline_);
}

void store_link_state::tick() {
  const auto now = deps_.time.now(self_);
  static_cast<void>(alarm_.rang(now));
  for (const auto call : pipeline_.overdue(now)) {
    deps_.metrics->timed_out();
    fail(call, errc::deadline_exceeded, "the shared cache did not answer in time");
  }
  if (pipeline_.detect_stuck(now)) {
    deps_.log.warn("shared_cache_stuck", {{"calls", std::to_string(pipeline_.in_flight())}});
    io_->drop();
  }
  deps_.metrics->update(pipeline_);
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
        const auto now = deps_.time.now(self_);
        const auto begun = pipeline_.begin(sizeof request, now);
        if (begun.call == 0) return deps_.metrics->rejected();
        io_->submit(begun.call, request);
        arm(now);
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
  };
}

}  // namespace troupe::cache
