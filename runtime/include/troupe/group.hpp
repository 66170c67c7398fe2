#pragma once

#include <troupe/codec.hpp>
#include <troupe/handler.hpp>
#include <troupe/service.hpp>
#include <troupe/service_options.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace troupe {

/// Which members of a group are restarted after one of them has given up.
enum class group_strategy : std::uint8_t {
  one_for_one,  // only this one
  one_for_all,  // all members
  rest_for_one  // this one and all that were added after it
};

struct group_options {
  group_strategy strategy = group_strategy::one_for_one;
  // With more restarts within `period` the group itself is restarted by the group above it.
  std::uint32_t max_restarts = 5;
  duration period = std::chrono::seconds(30);
};

/// How a periodic task runs.
struct task_options {
  // The first run begins this long after the task has started, also after a restart of its group; 0
  // stands for the period of the task.
  duration first_after{0};
};

namespace detail {

/// A service before it runs.
struct service_definition {
  std::string name;
  service_options options;
  std::function<std::unique_ptr<any_worker>(worker_context&)> make_worker;
  std::uint64_t (*work_id)(const any_value& request) = nullptr;
  service_codecs codecs = {};
  // The types of a keyed service or a singleton, which has no `codecs` because it is offered later.
  service_codecs unoffered_codecs = {};
  std::function<void()> on_hang = {};  // is called on any thread when a worker is told to stop
};

class supervised_group;

}  // namespace detail

/// A part of a node's supervision tree to which a program adds its own services, tasks and actors.
/// `node` is the outermost group.
///
/// Names are unique within their group, not empty, and consist of letters, digits, `-` and `_`. The
/// functions that add a member wait until it runs. They throw std::invalid_argument if the name is
/// taken or not allowed or the options contradict each other, and std::runtime_error if the member
/// does not start within 10 s, for example because the constructor of a worker throws; nothing is
/// added then.
///
/// Copies stand for the same group. Thread-safe, but not for use on the node's own threads.
class group {
 public:
  explicit group(std::shared_ptr<detail::supervised_group> implementation)
      : implementation_(std::move(implementation)) {}

  /// Adds a service whose workers are objects of the class `Worker`. Each worker handles its
  /// requests with `operator()` (see troupe/handler.hpp for its forms) and is created anew after a
  /// crash, either from a `worker_context&` or without arguments.
  template <detail::service_worker Worker>
  detail::service_of<Worker> add(const std::string& name,
                                 const service_options& options = service_options()) {
    return add_workers(
        name,
        [](worker_context& context) {
          if constexpr (std::is_constructible_v<Worker, worker_context&>) {
            return Worker(context);
          } else {
            static_cast<void>(context);
            return Worker();
          }
        },
        options);
  }

  /// The same for workers that need arguments: `make_worker(worker_context&)` returns one. It is
  /// called on the threads of the node, and for `blocking` workers on several at the same time.
  template <class Make>
  auto add_workers(const std::string& name, Make make_worker,
                   const service_options& options = service_options()) {
    using worker = std::invoke_result_t<Make&, worker_context&>;
    detail::service_definition definition{
        .name = name,
        .options = options,
        .make_worker = [make = std::move(make_worker)](
                           worker_context& context) mutable -> std::unique_ptr<detail::any_worker> {
          return std::make_unique<detail::typed_worker<worker>>(make, context);
        },
        .work_id = &detail::work_id_of<worker>,
        .codecs = detail::codecs_of<detail::service_of<worker>>()};
    return detail::service_of<worker>(add_service(std::move(definition)));
  }

  /// Adds a service whose workers call copies of one function.
  template <detail::service_worker Function>
  detail::service_of<Function> add_function(const std::string& name, Function function,
                                            const service_options& options = service_options()) {
    return add_workers(
        name, [function = std::move(function)](worker_context&) { return function; }, options);
  }

  /// Calls `task` once in each period, on a thread of its own, never twice at the same time. If it
  /// throws, that is logged and counted, and the next run follows after the period.
  void every(time_limit period, const std::string& name, std::function<void()> task,
             const task_options& options = task_options());

  /// Adds a group within this one.
  group add_group(const std::string& name, const group_options& options = group_options());

  /// Stops a member and removes it. Its open requests get `stopping` or `unavailable`, and so do
  /// later calls. Throws std::invalid_argument if there is no member of this name.
  void remove(const std::string& name);

  [[nodiscard]] const std::shared_ptr<detail::supervised_group>& implementation() const noexcept {
    return implementation_;
  }

 private:
  std::shared_ptr<detail::service_client> add_service(detail::service_definition definition);

  std::shared_ptr<detail::supervised_group> implementation_;
};

}  // namespace troupe
