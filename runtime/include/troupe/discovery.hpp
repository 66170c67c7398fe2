#pragma once

#include <troupe/cluster.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/result.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace troupe {

namespace detail {  // only for this project: the types behind the classes below
class discovery_module;
struct pending_answer_state;
}  // namespace detail

/// The answer to a request: a result, which may be partial, or an error.
using discovery_outcome = result<discovery_result_ptr>;

/// The future answer to a request, returned by `discovery_node::discover`. It always becomes ready: with a
/// result, with an error at the deadline, or with an error when the node stops. Copies share the
/// same answer, and it stays valid after the node is destroyed. Thread-safe.
class pending_answer {
 public:
  /// The time by which the node answers, on the monotonic clock.
  [[nodiscard]] time_point deadline() const noexcept;
  [[nodiscard]] bool ready() const;
  /// Blocks until the answer is there, for 500 ms after the deadline at most.
  [[nodiscard]] discovery_outcome wait() const;
  /// Blocks until the answer is there or the time `until` is reached. Returns `nullopt` if there is
  /// no answer by then.
  [[nodiscard]] std::optional<discovery_outcome> wait_until(time_point until) const;

 private:
  friend class detail::discovery_module;
  explicit pending_answer(std::shared_ptr<detail::pending_answer_state> state)
      : state_(std::move(state)) {}

  std::shared_ptr<detail::pending_answer_state> state_;
};

/// Discovery as a program or a module uses it: `discovery_node` is one, and a module that needs "discovery"
/// gets it by `find<discovery_handle>()`. Thread-safe.
class discovery_handle : public interface {
 public:
  /// Requests an answer within `request.budget`. Does not wait for it, but hashes the input, which
  /// takes about 1 ms for 10 MiB.
  [[nodiscard]] virtual pending_answer discover(discovery_request request) = 0;

  /// The same, but passes the answer to `done`, which is called exactly once and must not block. It
  /// is called on a thread of the node. If the request is rejected or its answer is cached, it is
  /// called on the calling thread before `discover` returns, so the caller must not hold a lock
  /// that `done` takes. Exceptions from `done` are logged.
  virtual void discover(discovery_request request, std::function<void(discovery_outcome)> done) = 0;
};

/// The module "discovery", which uses "cluster". `discovery_node` says what it does.
[[nodiscard]] module_definition discovery_module();
/// `discover`, `classify` and the others for <troupe/program.hpp>, in the target troupe::discovery_commands.
void discovery_commands(cli::command_table& program);

/// A node that answers discovery requests: it finds out what an unknown protocol is and how its
/// messages are built. It can run services of the embedding program as well.
///
///   troupe::options settings;
///   settings.config_folder = "/usr/share/troupe/config";  // the folder with the models
///   troupe::discovery_node node(settings);
///   const auto outcome = node.discover({.input = traffic}).wait();
///   if (!outcome) return report(outcome.error());
///   use((*outcome)->found);
///
/// With `cluster.listen` or `cluster.join`, it shares the requests that it gets over HTTP with the other
/// nodes; `discover` always runs here. Without them, only `view` and `store` of `cluster_node` work.
///
/// Thread-safe. The constructor also throws std::runtime_error if a model is missing or damaged.
class discovery_node : public cluster_node {
 public:
  explicit discovery_node(const options& settings);

  /// See `discovery_handle`.
  [[nodiscard]] pending_answer discover(discovery_request request);
  void discover(discovery_request request, std::move_only_function<void(discovery_outcome)> done);

 private:
  discovery_handle& discovery_;
};

}  // namespace troupe
