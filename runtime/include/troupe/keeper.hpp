#pragma once

// The state of a module in one supervised worker, which may block. docs/guides/modules.md is the guide.
//
//   struct stock_keeper {
//     void tick();                            // once in each period; it may be left out
//     int operator()(const delivery& added);  // for several kinds of messages, take a std::variant
//   };
//
//   troupe::keeper<delivery, int> stock_;     // a member of the module
//   stock_.start(node, services, "stock", {.period = 1s}, [](troupe::worker_context&) { return stock_keeper(); });
//   stock_.send({"tea", 5});

#include <troupe/module.hpp>
#include <troupe/published.hpp>

namespace troupe {

struct keeper_options {
  duration period{0};       // of `tick`; 0: it is never called
  duration first_after{0};  // each start of the worker; 0 stands for the period
};

namespace detail {

/// A request that a node also takes while it drains, and that belongs to no trace.
[[nodiscard]] outgoing_request inner_request(service_client& client, any_value message,
                                             time_limit max_time);

/// Returns a function that logs and counts the current exception of this worker.
[[nodiscard]] std::function<void()> failure_reporter(const module_context& node,
                                                     const worker_context& worker);

/// The keys `services.*` do not apply to a service with this request, and no cluster offers it to other nodes.
struct keeper_request {
  any_value message;
};

template <class Worker, class Message, class Response>
class keeper_worker {
 public:
  template <class Make>
  keeper_worker(const module_context& node, const keeper_options& options, const Make& make,
                worker_context& context)
      : worker_(make(context)), report_failure_(failure_reporter(node, context)) {
    if constexpr (requires { worker_.tick(); }) {
      if (options.period <= duration{0}) return;
      context.timers.after(options.first_after > duration{0} ? options.first_after : options.period,
                           [this, period = options.period](call_context& first) {
                             first.timers().every(period, [this](call_context& run) { tick(run); });
                             tick(first);
                           });
    }
  }
  keeper_worker(const keeper_worker&) = delete;  // Its timers refer to it.
  keeper_worker& operator=(const keeper_worker&) = delete;

  result<Response> operator()(const keeper_request& request) {
    const auto& message = *static_cast<const Message*>(request.message.get());
    if constexpr (std::is_void_v<decltype(worker_(message))>) {
      reporting_failures([&] { worker_(message); });
      return success{};
    } else {
      return reporting_failures([&] { return worker_(message); });
    }
  }

 private:
  // A simulation calls timers while the last tick still waits for the store, and the waits would add up.
  void tick(const call_context& context) {
    if (context.now() < end_of_tick_) return;
    reporting_failures([this] { worker_.tick(); });
    end_of_tick_ = context.now();
  }

  template <class Work>
  auto reporting_failures(const Work& work) try {
    return work();
  } catch (...) {
    report_failure_();
    throw;
  }

  Worker worker_;
  std::function<void()> report_failure_;
  time_point end_of_tick_ = time_point::min();
};

}  // namespace detail

/// Sends messages to a worker that borrows a thread to block on, and handles them one by one, between its ticks. If it
/// throws, `troupe_task_failures_total` counts that, and a new worker takes its place. Messages that waited for the old
/// one get an error, so a new worker reads what it needs from the store, from its heir or from a `published` value.
///
/// Up to 10,000 messages wait, and each is handled once at most. Thread-safe.
template <class Message, class Response = success>
class keeper {
 public:
  /// For `node_module::add_services`. `make(worker_context&)` returns a worker. Throws like `group::add`.
  template <class Make>
  void start(const module_context& node, group& parent, const std::string& name,
             const keeper_options& options, Make make) {
    using worker = std::invoke_result_t<const Make&, worker_context&>;
    const auto make_worker = [node, options, make = std::move(make)](worker_context& context) {
      return detail::keeper_worker<worker, Message, Response>(node, options, make, context);
    };
    client_.set(parent.add_service(detail::bare_worker(
        name, make_worker, {.blocking = true, .thread = worker_thread::borrowed})));
  }

  /// Does not block. `done` is called exactly once, on any thread, and before `start` with `unavailable`.
  void send(Message message, std::move_only_function<void(result<Response>)> done = {},
            time_limit max_time = std::chrono::minutes(1)) const {
    const std::shared_ptr<detail::service_client> client = *client_.get();
    if (!client) return done ? done(not_started()) : void();
    client->send(detail::inner_request(*client, detail::to_any(std::move(message)), max_time),
                 [done = std::move(done)](detail::any_result response) mutable {
                   if (done) done(detail::typed<Response>(std::move(response)));
                 });
  }

  /// Blocks like `service::call`. In a simulation, no worker or task can wait in this way.
  [[nodiscard]] result<Response> call(Message message, time_limit max_time) const {
    const std::shared_ptr<detail::service_client> client = *client_.get();
    if (!client) return not_started();
    return detail::typed<Response>(
        client->call(detail::inner_request(*client, detail::to_any(std::move(message)), max_time)));
  }

 private:
  static error not_started() { return {errc::unavailable, "the module has not started"}; }

  published<std::shared_ptr<detail::service_client>> client_;
};

}  // namespace troupe
