#include "runtime/service/worker/service_worker_actor.hpp"

#include <troupe/heir.hpp>

#include <stdexcept>

#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// The host of a single worker, without a node.
class worker_host final : public detail::service_host {
 public:
  explicit worker_host(caf::actor_system& system) : system_(system) {}

  [[nodiscard]] const detail::tree_parts& parts() const override {
    throw std::logic_error("there is no supervision tree");
  }
  [[nodiscard]] caf::actor_system& system() const override { return system_; }
  [[nodiscard]] result<node_lifecycle::permit> enter() const override {
    return error{errc::unavailable, "there is no node"};
  }
  [[nodiscard]] time_point now() const override { return system_.clock().now(); }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>&, time_point until) override {
    return until;
  }
  void assign_ids(request_id&, trace_id&) override {}

 private:
  caf::actor_system& system_;
};

/// Leaves its requests open. The test responds to the last one.
class silent_worker final : public detail::any_worker {
 public:
  explicit silent_worker(std::shared_ptr<detail::late_response>& last) : last_(last) {}

  [[nodiscard]] std::optional<detail::any_result> handle(const detail::any_value&, call_context&,
                                                         const make_late_response& later) override {
    last_ = later();
    return std::nullopt;
  }

 private:
  std::shared_ptr<detail::late_response>& last_;
};

class service_worker_test : public virtual_time {};

TEST_F(service_worker_test, holds_a_request_until_the_worker_responds) {
  std::shared_ptr<detail::late_response> response;
  heir_slot heir;
  const worker_context context{.path = "worker-1", .stop = {}, .log = logger(), .heir = heir};
  const detail::service_worker_state::dependencies deps{
      .make_worker = [&](worker_context&) { return std::make_unique<silent_worker>(response); },
      .context = context,
      .host = std::make_shared<worker_host>(system())};
  const auto worker = owned(system().spawn<actor_base<detail::service_worker_state>>(deps));
  detail::service_job job;
  job.deadline = now() + 1s;
  const auto answer = request_now<detail::service_response>(worker, job);
  EXPECT_EQ(held_counts(worker), (resource_counts{{"requests", 1}}));
  response->deliver(detail::to_any(1));
  settle();
  EXPECT_TRUE(answer->value);
  EXPECT_EQ(held_counts(worker), resource_counts{});
}

}  // namespace
}  // namespace troupe::test
