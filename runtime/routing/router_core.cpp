#include <utility>

#include "messages/error_with_cause.hpp"
#include "runtime/routing/job_router.hpp"

namespace troupe::routing {

namespace {

// The reference is weak, because interceptors may keep the handles of calls for any time.
detail::resume_function resume_at(caf::actor_addr router) {
  return [router = std::move(router)](detail::held_call_key key, interception decision) {
    if (const auto alive = caf::actor_cast<caf::actor>(router)) {
      caf::anon_send(alive, resumed_call{key, std::move(decision)});
    }
  };
}

/// The router of a module or a stage, whose jobs and answers are messages.
class table_router final : public detail::router_core, private job_transport {
 public:
  table_router(caf::local_actor* self, detail::router_sender& sender, router_setup setup)
      : self_(self),
        sender_(sender),
        router_(self->system(), *this, std::move(setup), resume_at(self->address())) {}

  void accept(const job_spec& job, time_point now) override {
    const std::uint32_t call = router_.next_call();
    if (call >= jobs_.size()) jobs_.resize(call + 1);
    jobs_[call].promise = self_->make_response_promise();
    auto& message = jobs_[call].job = self_->current_mailbox_element()->move_content_to_message();
    if (auto way = router_.spans().is_on() ? sender_.trace_of(message) : std::nullopt) {
      if (router_.spans().begin(call, way->trace, std::min(way->sent.value_or(now), now)))
        sender_.set_trace(message, way->trace);
    }
    router_.accept(
        job, router_.has_interceptors() ? sender_.content_of(message) : detail::call_content{},
        now);
  }

  [[nodiscard]] const caf::message* job_of(const dispatch& sent) const override {
    const auto call = router_.call_of(sent);
    return call ? &jobs_[*call].job : nullptr;
  }

  void answered(const dispatch& sent, caf::message answer, time_point now) override {
    answer_ = std::move(answer);
    router_.answered(sent, router_.has_interceptors() ? sender_.value_of(answer_) : nullptr, now);
    answer_.reset();
  }

  void resume(resumed_call call) override { router_.resume(std::move(call)); }
  void count_cached_answer() override { router_.count_cached_answer(); }
  void failed(const dispatch& sent, caf::error error) override { router_.failed(sent, error); }
  void worker_up(const child_up& event) override { router_.worker_up(event); }
  void worker_down(const child_down& event) override { router_.worker_down(event); }
  void workers_gone(const children_gone& event) override { router_.workers_gone(event); }
  void tick() override { router_.tick(); }
  void stop() override { router_.stop(); }
  [[nodiscard]] router_report report() const override { return router_.report(); }
  void list_held(held_resources& held) const override { router_.list_held(held); }

 private:
  struct open_job {
    caf::message job;
    caf::response_promise promise;
  };

  void send(std::uint32_t call, const dispatch& sent, time_point now) override {
    caf::message& job = jobs_[call].job;
    if (call_spans& spans = router_.spans(); spans.is_open(call)) {
      sender_.set_trace(job, spans.begin_attempt(call, sent.attempt, now));
      spans.read_start_by(call, [&sender = sender_, job] { return sender.trace_of(job)->begun; });
    }
    sender_.send(router_.worker(sent.attempt.worker).handle, job, sent);
  }

  void respond(std::uint32_t call, detail::any_value value, bool is_intercepted) override {
    auto answer =
        is_intercepted ? sender_.answer_of(jobs_[call].job, std::move(value)) : std::move(answer_);
    take_promise(call).deliver(std::move(answer));
  }
  void fail(std::uint32_t call, const caf::error& reason, bool /*may_have_run*/) override {
    take_promise(call).deliver(has_cause(reason) ? make_error(to_error(reason)) : reason);
  }
  void wake_after(duration delay) override { sender_.wake_after(delay); }

  caf::response_promise take_promise(std::uint32_t call) {
    return std::exchange(jobs_[call], {}).promise;
  }

  caf::local_actor* self_;
  detail::router_sender& sender_;
  std::vector<open_job> jobs_;  // by the index of their call
  caf::message answer_;         // during `answered`
  job_router router_;           // Its destructor uses the others.
};

}  // namespace

}  // namespace troupe::routing

namespace troupe::detail {

std::unique_ptr<router_core> make_router_core(caf::local_actor* self, router_sender& sender,
                                              routing::router_setup setup) {
  return std::make_unique<routing::table_router>(self, sender, std::move(setup));
}

}  // namespace troupe::detail
