#pragma once

#include <troupe/group.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// Runs functions that block. It is a supervised service whose requests are these functions, so it has
/// deadlines, a bounded queue and metrics. It still takes work while the node drains. Thread-safe.
class blocking_pool {
 public:
  blocking_pool() = default;
  blocking_pool(group& parent, const std::string& name, std::uint32_t threads)
      : client_(parent
                    .add_function(name, [](const job& work) { return work(); },
                                  {.workers = threads,
                                   .blocking = true,
                                   .breaker = {.enabled = false},
                                   .retries = {.attempts = 1}})
                    .client()) {}

  /// Calls `done` exactly once on any thread, with an error if the work has not ended within `max_time`.
  template <class T>
  void run(duration max_time, std::function<result<T>()> work,
           std::function<void(result<T>)> done) const {
    // The error of the work travels as a value, because it is no failure of the pool.
    detail::outgoing_request request{
        .content = detail::to_any(job([work = std::move(work)] { return detail::to_any(work()); })),
        .deadline = detail::deadline_after(client_->now(), max_time)};
    assign_ids(request);
    client_->send(std::move(request), [done = std::move(done)](detail::any_result response) {
      const auto outcome = detail::typed<detail::any_value>(std::move(response));
      if (!outcome) return done(outcome.error());
      done(*static_cast<const result<T>*>(outcome->get()));
    });
  }

 private:
  using job = std::function<detail::any_value()>;

  /// A request with ids counts as part of an accepted one, which a node takes while it drains.
  void assign_ids(detail::outgoing_request& request) const;

  std::shared_ptr<detail::service_client> client_;
};

}  // namespace troupe
