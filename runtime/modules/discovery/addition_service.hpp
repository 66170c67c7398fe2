#pragma once

#include <troupe/group.hpp>
#include <troupe/published.hpp>

#include <optional>
#include <thread>

#include "runtime/modules/discovery/additions.hpp"

namespace troupe::detail {

/// A supervised service whose workers run steps. They have threads, which most nodes never need, so the service
/// is added for the first step. Thread-safe.
class addition_service {
 public:
  explicit addition_service(std::string name) : name_(std::move(name)) {}

  /// For `node_module::add_services`. A simulation has no thread that could add the service later.
  void open(const group& parent, bool starts_now);
  /// Returns a step that has a worker run `step`, and never blocks. It also calls back, with the reason, if the
  /// worker crashes or is late. This object must outlive its calls.
  [[nodiscard]] addition_step serve(addition_step step);
  /// For `node_module::close`. A service that was not needed so far does not start any more.
  void close();

 private:
  struct job {
    std::function<void(const addition_request&, addition_callback)> run;
    addition_request request;
    addition_callback done;  // Only its first call counts.
  };
  using handle = service<job, success>;
  struct start_state {
    std::optional<group> parent = {};  // until the start begins
    std::optional<result<handle>> outcome = error{errc::unavailable, "the node is starting"};
    std::vector<job> waiting = {};  // for the outcome
  };

  void start(group parent);
  void send(const job& work);
  static void call(const result<handle>& target, const job& work);

  const std::string name_;
  published<start_state> state_;
  // Adding a service blocks, and the first step may come from an actor. This thread ends right after.
  std::jthread starter_;
};

}  // namespace troupe::detail
