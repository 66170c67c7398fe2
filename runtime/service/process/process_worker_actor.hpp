#pragma once

#include <troupe/module/held_resources.hpp>

#include <memory>

#include "runtime/service/process/process_driver.hpp"

namespace troupe::detail {

/// One worker of an isolated service. It has one process at a time, and ends if that fails. If the router ejects it,
/// or its `failure_streak` is too long, it finishes its requests and then replaces the process itself, so that its
/// supervisor counts no restart.
class process_worker_state {
 public:
  using handle = process_driver::handle;
  static constexpr const char* name = "process_worker";

  process_worker_state(handle::pointer self, std::shared_ptr<process_heir> heir,
                       const worker_context& context);
  ~process_worker_state();
  process_worker_state(const process_worker_state&) = delete;
  process_worker_state& operator=(const process_worker_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const {
    held.add("requests", driver_ ? driver_->open_requests() : 0);
  }

 private:
  void take_turn(const std::function<void()>& step);
  void replace_process(duration pause, const char* reason);

  handle::pointer self_;
  const std::shared_ptr<process_heir> heir_;
  const process_service::setup& service_;
  const std::shared_ptr<worker_queue> queue_;
  std::unique_ptr<process_driver> driver_;  // null until the actor runs
  std::uint32_t ejections_ = 0;             // in a row
};

}  // namespace troupe::detail
