#include "runtime/service/calls/running_batches.hpp"

#include <algorithm>
#include <utility>
#include "messages/error_with_cause.hpp"
#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/calls/batch_metrics.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::detail {

namespace {

double as_seconds(duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

void running_batches::send_all() {
  for (;;) {
    const time_point now = router_.read_clock();
    auto [members, waited] = router_.next_batch(now);
    if (waited > duration{0}) metrics_.wait_seconds.Increment(as_seconds(waited));
    if (members.empty()) return;
    send_batch(std::move(members), now);
  }
}

void running_batches::send_batch(std::vector<routing::dispatch> members, time_point now) {
  batch_job contents;
  contents.members.reserve(members.size());
  auto whole = std::make_shared<service_job>();
  whole->is_batch = true;
  routing::dispatch leader;
  for (const routing::dispatch& sent : members) {
    const service_job& job =
        *contents.members.emplace_back(transport_.job_of(router_.call_of(sent).value(), sent, now));
    if (job.attributes && job.attributes->stream) job.attributes->stream->decline();
    if (!routing::has_slot(sent.attempt)) continue;
    leader = sent;
    whole->id = job.id;
    whole->trace = job.trace;
    whole->deadline = job.deadline;
    whole->origin = job.origin;
    // One caller must neither cancel the requests of the others, nor lend them its name.
    if (members.size() == 1) whole->attributes = job.attributes;
  }
  whole->request = to_any(std::move(contents));
  metrics_.sizes.Observe(static_cast<double>(members.size()));

  const routing::worker_index worker = leader.attempt.worker;
  if (worker >= batches_.size()) batches_.resize(worker + 1);
  // The response to an earlier batch may have been lost.
  std::erase_if(batches_[worker], [this](const running_batch& earlier) {
    return std::ranges::none_of(earlier.members, [this](const routing::dispatch& sent) {
      return router_.call_of(sent).has_value();
    });
  });
  batches_[worker].push_back({leader.attempt.sequence, std::move(members), now});
  transport_.pass_on({std::move(whole), {leader, epoch_}});
}

// A batch that was forgotten has no open call, and only its slot is left to free.
running_batches::running_batch running_batches::take_batch(const routing::dispatch& leader) {
  std::vector<running_batch>& running = batches_[leader.attempt.worker];
  const auto found = std::ranges::find(running, leader.attempt.sequence, &running_batch::sequence);
  if (found == running.end()) return {.members = {leader}};
  running_batch ended = std::move(*found);
  running.erase(found);
  return ended;
}

void running_batches::measure(const running_batch& ended) {
  if (ended.sequence == 0) return;
  const time_point now = router_.read_clock();
  router_.record_batch(ended.members.size(), now - ended.start, now);
  metrics_.seconds.Observe(as_seconds(now - ended.start));
}

[[gnu::noinline]] void running_batches::answered(const routing::dispatch& leader,
                                                 const any_value& value) {
  const running_batch ended = take_batch(leader);
  measure(ended);
  const auto& results = *static_cast<const any_results*>(value.get());
  for (std::size_t index = 0; index < ended.members.size(); ++index) {
    const any_result response = results.size() == ended.members.size()
                                    ? results[index]
                                    : miscounted_batch(results.size(), ended.members.size());
    if (response) {
      transport_.answered(ended.members[index], any_value(*response), {});
    } else if (response.error()) {
      transport_.failed(ended.members[index], error_with_cause(response.error()));
    } else {
      transport_.failed(
          ended.members[index],
          make_error(errc::internal, "the worker responded with an error without a code"));
    }
  }
}

void running_batches::failed(const routing::dispatch& leader, const caf::error& reason) {
  const running_batch ended = take_batch(leader);
  if (!crash_in(reason)) {
    // A batch that was too slow has cost at least this much. Other errors may come before any work.
    if (to_error(reason).code == errc::deadline_exceeded) measure(ended);
  } else if (ended.members.size() > 1) {
    metrics_.crashes.Increment();
    return router_.split(ended.members, reason);
  }
  for (const routing::dispatch& sent : ended.members) transport_.failed(sent, reason);
}

}  // namespace troupe::detail
