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
  worker_thread thread = worker_thread::own;
};

struct keyed_options;

namespace detail {

class held_command;
struct key_setup;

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
  bool inherits_options = false;  // Its options, but for `version`, were written for other workers.
  bool takes_batches = false;     // Its workers have `any_worker::handle_batch`.
  bool may_know_caller = true;    // by a context, or by the calls that it awaits
  std::shared_ptr<const held_command> command = {};  // of its processes, see <troupe/process.hpp>
  std::shared_ptr<const key_setup> keys = {};        // of a keyed service
  bool is_bare = false;                              // see `bare_worker`
};

/// Creates a worker from its `worker_context` if it takes one, and else without.
template <class Worker>
struct construct_worker {
  Worker operator()([[maybe_unused]] worker_context& context) const {
    if constexpr (std::is_constructible_v<Worker, worker_context&>) {
      return Worker(context);
    } else {
      return Worker();
    }
  }
};

template <class Make>
[[nodiscard]] service_definition define_service(const std::string& name, Make make_worker,
                                                const service_options& options) {
  using worker = std::invoke_result_t<Make&, worker_context&>;
  return {.name = name,
          .options = options,
          .make_worker = [make = std::move(make_worker)](
                             worker_context& context) mutable -> std::unique_ptr<any_worker> {
            return std::make_unique<typed_worker<worker>>(make, context);
          },
          .work_id = &work_id_of<worker>,
          .codecs = codecs_of<service_of<worker>>(),
          .takes_batches = handler_of<worker>::takes_batches,
          .may_know_caller = handler_of<worker>::takes_context ||
                             handler_of<worker>::takes_batches || handler_of<worker>::is_coroutine};
}

/// A single worker that is itself a member of its group, as that of a keeper or a pipeline is. Its requests are
/// messages to it, so it has no router, no interceptors and no further attempts. Its owner watches over it.
template <class Make>
[[nodiscard]] service_definition bare_worker(const std::string& name, Make make_worker,
                                             const service_options& options) {
  service_definition definition = define_service(name, std::move(make_worker), options);
  definition.is_bare = true;
  definition.options.hang_time = duration{0};
  return definition;
}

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
  detail::handle_of<Worker> add(const std::string& name,
                                const service_options& options = service_options()) {
    return add_workers(name, detail::construct_worker<Worker>(), options);
  }

  /// The same for workers that need arguments: `make_worker(worker_context&)` returns one. It is
  /// called on the threads of the node, and for `blocking` workers on several at the same time.
  template <class Make>
  auto add_workers(const std::string& name, Make make_worker,
                   const service_options& options = service_options()) {
    using worker = std::invoke_result_t<Make&, worker_context&>;
    return detail::handle_of<worker>(
        add_service(detail::define_service(name, std::move(make_worker), options)));
  }

  /// Adds a service whose workers call copies of one function.
  template <detail::service_worker Function>
  detail::handle_of<Function> add_function(const std::string& name, Function function,
                                           const service_options& options = service_options()) {
    return add_workers(
        name, [function = std::move(function)](worker_context&) { return function; }, options);
  }

  /// Adds a service with one `Worker` for each key, on this node alone. A worker is made at the first message for its
  /// key: by `make(key)`, which must be thread-safe, or by a constructor with the key or without. These functions
  /// need <troupe/actors.hpp>, and return a `keyed_service<Worker>`.
  template <class Worker>
  auto add_keyed(const std::string& name);
  template <class Worker>
  auto add_keyed(const std::string& name, const keyed_options& options);
  template <class Worker, class Make>
  auto add_keyed(const std::string& name, const keyed_options& options, Make make);
  /// The same for a class whose actors all stem from `spawn`, so that it needs no such constructor.
  template <class Worker>
  auto add_spawned(const std::string& name);
  template <class Worker>
  auto add_spawned(const std::string& name, const keyed_options& options);

  /// Adds a version to a service of this group: a branch with workers of the class `Worker`, which has the
  /// same types of request and response. It gets calls once a rollout says so, see docs/guides/rollouts.md.
  /// Without `options` it has those of the service. Throws std::logic_error if the node lacks
  /// `rollouts_module()`.
  template <detail::service_worker Worker>
  void add_version(const std::string& name, const std::string& version) {
    add_version_workers(name, version, detail::construct_worker<Worker>());
  }
  template <detail::service_worker Worker>
  void add_version(const std::string& name, const std::string& version,
                   const service_options& options) {
    add_version_workers(name, version, detail::construct_worker<Worker>(), options);
  }

  /// The same for workers that need arguments, see `add_workers`.
  template <class Make>
  void add_version_workers(const std::string& name, const std::string& version, Make make_worker) {
    auto definition = detail::define_service(name, std::move(make_worker), {.version = version});
    definition.inherits_options = true;
    add_service_version(std::move(definition));
  }
  template <class Make>
  void add_version_workers(const std::string& name, const std::string& version, Make make_worker,
                           service_options options) {
    options.version = version;
    add_service_version(detail::define_service(name, std::move(make_worker), options));
  }

  /// Removes what `add_version` has added. Its workers end when they have answered their requests. Throws
  /// std::invalid_argument if there is no such version, or if it is active or in a rollout.
  void remove_version(const std::string& name, const std::string& version);

  /// Calls `task` once in each period, on a thread of its own, never twice at the same time. If it
  /// throws, that is logged and counted, and the next run follows after the period. A stop waits for the run
  /// that is under way, within `node.drain_time`.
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

  /// What the functions above do, for a definition that was made at run time.
  std::shared_ptr<detail::service_client> add_service(detail::service_definition definition);
  void add_service_version(detail::service_definition definition);

  /// Only for this project: the handle of the built-in modules. What it adds yields its name to the program.
  [[nodiscard]] group for_built_in_modules() const {
    group out(implementation_);
    out.is_for_built_in_modules_ = true;
    return out;
  }
  [[nodiscard]] bool is_for_built_in_modules() const noexcept { return is_for_built_in_modules_; }

 private:
  std::shared_ptr<detail::supervised_group> implementation_;
  bool is_for_built_in_modules_ = false;
};

}  // namespace troupe
