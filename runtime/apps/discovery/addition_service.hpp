#pragma once

#include <troupe/group.hpp>
#include <troupe/published.hpp>

#include "runtime/apps/discovery/additions.hpp"

namespace troupe::detail {

/// A supervised service whose workers run steps. They have threads, which most nodes never need, so the service
/// is added for the first step. Thread-safe.
class addition_service {
 public:
  explicit addition_service(std::string name) : name_(std::move(name)) {}

  /// For `node_module::add_services`. A simulation starts it now, so that faults can reach it.
  void open(group& parent, bool starts_now);
  /// Returns a step that has a worker run `step`, and never blocks. It also calls back, with the reason, if the
  /// worker crashes or is late. This object must outlive its calls.
  [[nodiscard]] node_step serve(node_step step);

 private:
  struct step_call {
    std::function<void(const addition_job&, addition_callback)> run;
    addition_job job;
    addition_callback done;  // Only its first call counts.
  };

  void send(const step_call& work) const;

  const std::string name_;
  published<service<step_call, success>> workers_;
};

}  // namespace troupe::detail
