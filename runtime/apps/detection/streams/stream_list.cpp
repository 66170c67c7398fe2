#include "runtime/apps/detection/streams/stream_list.hpp"

#include <fmt/core.h>

#include <atomic>

namespace troupe::detection {
namespace {

/// One message to a stream. Whoever takes it first decides: the worker runs it, or the caller withdraws it.
struct stream_visit {
  explicit stream_visit(std::function<bool(const error&)> work) : run(std::move(work)) {}

  void deliver(const error& ended) {
    if (!is_taken.exchange(true)) run(ended);
  }

  std::atomic<bool> is_taken = false;
  std::packaged_task<bool(const error&)> run;  // returns whether the stream was still there
  std::shared_future<bool> outcome = run.get_future();
};

template <class Value>
bool is_ready_within(const std::shared_future<Value>& value, duration& remaining) {
  constexpr duration step = std::chrono::milliseconds(10);
  while (value.wait_for(std::min(step, remaining)) != std::future_status::ready) {
    if (remaining <= step) return false;
    remaining -= step;
  }
  return true;
}

}  // namespace

error visit_streams(const stream_addresses& streams,
                    const std::function<void(std::size_t, flow_stream&)>& visit,
                    duration max_wait) {
  std::vector<std::shared_ptr<stream_visit>> visits;
  for (const auto& address : streams) {
    visits.push_back(std::make_shared<stream_visit>(
        [&visit, &address, index = visits.size()](const error& ended) {
          if (ended || address->stream == nullptr) return false;
          visit(index, *address->stream);
          return true;
        }));
    const auto deliver = std::bind_front(&stream_visit::deliver, visits.back());
    address->post ? address->post(deliver) : deliver(error{});
  }
  for (const auto& each : visits) {
    if (is_ready_within(each->outcome, max_wait)) continue;
    each->deliver({errc::unavailable, "withdrawn"});
    each->outcome.wait();
  }
  // Only now may the exception of a visit end this call, to which the others refer.
  for (std::size_t index = 0; index < visits.size(); ++index) {
    if (visits[index]->outcome.get() || is_ready_within(streams[index]->end, max_wait)) continue;
    return {errc::unavailable,
            fmt::format("the input {} is busy; try again", streams[index]->input)};
  }
  return {};
}

}  // namespace troupe::detection
