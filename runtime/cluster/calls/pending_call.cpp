#include "runtime/cluster/calls/pending_call.hpp"

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {

reply_jobs::~reply_jobs() {
  of_thread = outer_;
  flush();
}

void reply_jobs::run(std::function<void()> reply) {
  constexpr std::size_t max_replies = 16;  // Other threads of the pool may take the rest.
  if (of_thread == nullptr) return detail::run_off_links(std::move(reply));
  of_thread->replies_.push_back(std::move(reply));
  if (of_thread->replies_.size() == max_replies) of_thread->flush();
}

void reply_jobs::flush() {
  if (replies_.empty()) return;
  detail::run_off_links([replies = std::exchange(replies_, {})]() mutable {
    for (std::function<void()>& reply : replies) std::exchange(reply, {})();
  });
}

pending_call::pending_call(recycled<call_request> started,
                           std::shared_ptr<detail::open_request_count> open)
    : request(*started),
      owned_(std::move(started)),
      done_(std::move(request.done)),
      open_(std::move(open)) {
  open_->add();
}

// NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
pending_call::~pending_call() {
  if (!done_) return;
  request.order_mark.reset();
  complete_off_links(
      failure(on_the_way({errc::unavailable, "the links of this node were stopped or restarted"})));
}

void pending_call::complete(wire::Reply&& reply) {
  std::exchange(done_, {})(std::move(reply));
  open_->remove();
}

void pending_call::complete_off_links(wire::Reply&& reply) {
  auto job = [done = std::exchange(done_, {}),
              reply = std::make_shared<wire::Reply>(std::move(reply)), open = open_]() mutable {
    std::exchange(done, {})(std::move(*reply));
    open->remove();
  };
  chunks_ ? chunks_->run(std::move(job)) : reply_jobs::run(std::move(job));
}

call_request pending_call::take_for(const caf::actor_addr& actor) {
  if (request.cancel.stop_possible()) forward_cancellation(actor);
  if (request.on_chunk) forward_chunks(actor);
  request.done = std::bind_front(&pending_call::complete_off_links, shared_from_this());
  return std::move(request);
}

// The new token is stopped in a later task, after the former was stopped on any thread.
void pending_call::forward_cancellation(const caf::actor_addr& actor) {
  const std::stop_source on_actor;
  on_cancel_ = std::make_unique<std::stop_callback<std::function<void()>>>(
      request.cancel, [on_actor, actor] {
        post_to(actor, {[on_actor](cluster_state&) { std::stop_source(on_actor).request_stop(); }});
      });
  request.cancel = on_actor.get_token();
}

// The chunks leave the actor before the reply, and each `taken` returns to it.
void pending_call::forward_chunks(const caf::actor_addr& actor) {
  chunks_ = std::make_shared<ordered_jobs>();
  request.on_chunk = [actor, jobs = chunks_, read = std::move(request.on_chunk)](
                         wire::Chunk chunk, std::function<void()> taken) {
    const cluster_task confirm{[taken = std::move(taken)](cluster_state&) { taken(); }};
    jobs->run([actor, read, confirm, chunk = std::move(chunk)]() mutable {
      read(std::move(chunk), [actor, confirm] { post_to(actor, confirm); });
    });
  };
}

}  // namespace troupe::cluster
