#pragma once

#include <troupe/module/actor_base.hpp>

#include <condition_variable>
#include <functional>
#include <mutex>
#include <unordered_map>

#include "bench/support/samples.hpp"

namespace troupe::bench {

using go_atom = caf::atom_constant<caf::atom("go")>;

/// The measurements of one closed loop.
struct loop_result {
  samples latencies;
  clock::duration elapsed{0};
  std::uint64_t errors = 0;

  [[nodiscard]] double per_second() const {
    return static_cast<double>(latencies.size()) / std::chrono::duration<double>(elapsed).count();
  }
};

/// A client actor that keeps `outstanding` requests open until `total` requests have been answered.
template <class Job, class Answer>
class closed_loop_state {
 public:
  using handle = caf::typed_actor<caf::replies_to<go_atom>::template with<caf::ok_atom>>;
  using server = caf::typed_actor<typename caf::replies_to<Job>::template with<Answer>>;
  static constexpr const char* name = "closed_loop";

  closed_loop_state(typename handle::pointer self, server target, std::function<Job()> make_job,
                    std::size_t total, std::size_t outstanding, loop_result* result)
      : self_(self),
        target_(std::move(target)),
        make_job_(std::move(make_job)),
        remaining_(total),
        outstanding_(outstanding),
        result_(result) {}

  typename handle::behavior_type make_behavior() {
    return {[this](go_atom) -> caf::result<caf::ok_atom> {
      promise_ = self_->template make_response_promise<caf::ok_atom>();
      started_ = clock::now();
      for (std::size_t i = 0; i < outstanding_; ++i) send();
      return promise_;
    }};
  }

 private:
  void send() {
    if (remaining_ == 0) return;
    --remaining_;
    ++open_;
    const auto sent = clock::now();
    self_->request(target_, caf::infinite, make_job_())
        .then(
            [this, sent](const Answer&) {
              result_->latencies.add(clock::now() - sent);
              handle_answer();
            },
            [this](const caf::error&) {
              ++result_->errors;
              handle_answer();
            });
  }

  void handle_answer() {
    --open_;
    send();
    if (open_ > 0) return;
    result_->elapsed = clock::now() - started_;
    promise_.deliver(caf::ok_atom::value);
  }

  typename handle::pointer self_;
  server target_;
  std::function<Job()> make_job_;
  std::size_t remaining_;
  std::size_t outstanding_;
  std::size_t open_ = 0;
  loop_result* result_;
  clock::time_point started_;
  caf::typed_response_promise<caf::ok_atom> promise_;
};

/// Runs one closed loop in a client actor and waits for its end.
template <class Job, class Answer, class Server>
loop_result run_closed_loop(caf::actor_system& system, const Server& target,
                            std::function<Job()> make_job, std::size_t total,
                            std::size_t outstanding) {
  loop_result result;
  using state = closed_loop_state<Job, Answer>;
  auto client = system.spawn<actor_base<state>>(typename state::server(target), std::move(make_job),
                                                total, outstanding, &result);
  caf::scoped_actor self(system);
  self->request(client, caf::infinite, go_atom::value)
      .receive([](caf::ok_atom) {}, [](const caf::error&) {});
  return result;
}

}  // namespace troupe::bench
