#pragma once

#include <troupe/group.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {

/// Runs functions that block. It is a supervised service whose requests are these functions, so it has
/// deadlines, a bounded queue and metrics. It still takes work while the node drains. Thread-safe.
class blocking_pool {
 public:
  blocking_pool() = default;
  /// With a `hang_time` (see `service_options`), more than `threads` functions may run at once.
  blocking_pool(group& parent, const std::string& name, std::uint32_t threads,
                time_limit hang_time = {}, worker_thread thread = worker_thread::own)
      : client_(parent
                    .add_function(name, [](const job& next) { return next.work(); },
                                  {.workers = threads,
                                   .blocking = true,
                                   .breaker = {.enabled = false},
                                   .hang_time = hang_time.value,
                                   .thread = thread})
                    .client()) {}

  /// Calls `done` exactly once on any thread, with an error if the work has not ended within `max_time`.
  template <class T>
  void run(time_limit max_time, std::move_only_function<result<T>()> work,
           std::move_only_function<void(result<T>)> done) const {
    if (!work) throw std::invalid_argument("the work for a blocking pool is empty");
    // The error of the work travels as a value, because it is no failure of the pool.
    detail::outgoing_request request{
        .content = detail::to_any(
            job{[work = std::move(work)]() mutable { return detail::to_any(work()); }}),
        .deadline = detail::deadline_after(client_->now(), max_time)};
    assign_ids(request);
    client_->send(std::move(request),
                  [done = std::move(done)](detail::any_result response) mutable {
                    if (!done) return;
                    const auto outcome = detail::typed<detail::any_value>(std::move(response));
                    if (!outcome) return done(outcome.error());
                    done(take<T>(*outcome));
                  });
  }

  /// For coroutines. `work` returns a value, a `result` or an `error`. It may outlast the frame of the
  /// coroutine, so it captures by value.
  template <class Work>
  [[nodiscard]] auto run(Work&& work) const {
    using value = typename detail::response_of<decltype(as_result(work()))>::type;
    job wrapped{
        [work = std::forward<Work>(work)]() mutable { return detail::to_any(as_result(work())); }};
    return unwrap<value>(detail::call_task<detail::any_value>(client_, std::move(wrapped), nullptr));
  }

 private:
  struct job {
    mutable std::move_only_function<detail::any_value()> work;  // It runs at most once.
  };

  template <class T>
  static result<typename detail::response_of<T>::type> as_result(T outcome) {
    return outcome;
  }
  static result<success> as_result(error problem) {
    if (problem) return problem;
    return success{};
  }
  // Nobody else has the outcome of a job.
  template <class T>
  static result<T> take(const detail::any_value& outcome) {
    return std::move(*std::static_pointer_cast<result<T>>(std::const_pointer_cast<void>(outcome)));
  }
  template <class T>
  static task<T> unwrap(task<detail::any_value> call) {
    result<detail::any_value> outcome = co_await std::move(call);
    if (!outcome) co_return outcome.error();
    co_return take<T>(*outcome);
  }

  /// A request with ids counts as part of an accepted one, which a node takes while it drains.
  void assign_ids(detail::outgoing_request& request) const;

  std::shared_ptr<detail::service_client> client_;
};

}  // namespace troupe
