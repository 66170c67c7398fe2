#include "runtime/service/worker/chunk_sink.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/mix.hpp>

#include "runtime/service/calls/caller_list.hpp"

namespace troupe::detail {

time_point chunk_sink::end_of_wait(time_point now, time_point deadline) {
  constexpr duration max_wait = std::chrono::seconds(10);
  constexpr duration margin = std::chrono::milliseconds(50);
  return deadline - now < 2 * margin ? deadline : std::min(now + max_wait, deadline - margin);
}

error chunk_sink::stall_error() {
  return {errc::cancelled,
          "the reader of the stream has stalled: it must take a chunk within 10 s, and before the "
          "deadline"};
}

bool chunk_sink::may_run_ahead() const {
  constexpr std::uint64_t max_chunks = 10'000;
  return node_ == reader_node::other && sample().count <= max_chunks;
}

std::uint32_t chunk_sink::attempt() const {
  const std::lock_guard hold(lock_);
  return attempt_;
}

void chunk_sink::decline() {
  const std::lock_guard hold(lock_);
  attempt_ = 0;
}

bool chunk_sink::restart() {
  const std::lock_guard hold(lock_);
  if (!has_begun_ && attempt_ != 0) ++attempt_;
  return !has_begun_;
}

void chunk_sink::start_sampling(std::uint64_t seed, chunk_budget budget) {
  const std::lock_guard hold(lock_);
  sample_seed_ = seed;
  budget_ = budget;
}

void chunk_sink::keep_for_sample(const any_value& chunk, std::uint64_t seed) {
  if (mix(seed, sample_.count) % sample_.count == 0) sample_.chunk = chunk;
  sample_.last = chunk;
  if (sample_.count == 1 || budget_.bytes > 0) sample_.leading.push_back(chunk);
  if (budget_.bytes > 0) budget_.bytes -= std::min(budget_.bytes, budget_.size_of(chunk));
}

kept_chunks chunk_sink::sample() const {
  const std::lock_guard hold(lock_);
  return sample_;
}

error chunk_sink::write(std::uint32_t writer, const any_value& chunk, const chunk_taken& taken,
                        const logger& log, const std::function<void()>& before_first) {
  std::unique_lock hold(lock_);
  if (failure_) return failure_;
  if (!reader_ || writer != attempt_) return {errc::cancelled, "the stream has ended"};
  if (is_reading_) return {errc::bad_input, "two threads write to one stream at the same time"};
  const bool is_first = !std::exchange(has_begun_, true);
  is_reading_ = true;
  ++sample_.count;
  if (sample_seed_) keep_for_sample(chunk, *sample_seed_);
  hold.unlock();
  error problem;
  try {
    if (is_first && before_first) before_first();
    problem = reader_(chunk, taken);
  } catch (...) {
    problem = {errc::crashed,
               "the reader of the stream threw: " + text_of(std::current_exception())};
    log.error("callback_threw", {{"reason", problem.text}});
  }
  if (problem) abort(problem);
  hold.lock();
  is_reading_ = false;
  std::optional<any_result> waiting = std::exchange(response_, std::nullopt);
  hold.unlock();
  if (waiting) {
    watchdog::callback end = [this](any_result response) { finish(std::move(response)); };
    invoke_callback(end, *std::move(waiting), log);
  }
  return problem;
}

void chunk_sink::abort(const error& reason) {
  std::unique_lock hold(lock_);
  if (!failure_) failure_ = reason;
  hold.unlock();
  failed_.request_stop();
}

void chunk_sink::finish(any_result response) {
  std::unique_lock hold(lock_);
  if (is_reading_) return static_cast<void>(response_.emplace(std::move(response)));
  if (failure_) response = failure_;
  const chunk_reader released = std::exchange(reader_, {});
  std::move_only_function<void(any_result)> done = std::exchange(done_, {});
  hold.unlock();
  if (!response) failed_.request_stop();
  if (done) done(std::move(response));
}

void send_with_sink(service_client& client, outgoing_request request,
                    const std::shared_ptr<chunk_sink>& sink) {
  request.attributes = merged(std::make_shared<const call_attributes>(
                                  call_attributes{.cancel = sink->failed(), .stream = sink}),
                              request.attributes);
  client.send(std::move(request),
              [sink](any_result response) { sink->finish(std::move(response)); });
}

}  // namespace troupe::detail
