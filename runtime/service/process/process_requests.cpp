#include "runtime/service/process/process_requests.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include "messages/error_with_cause.hpp"
#include "messages/failure_rules.hpp"
#include "runtime/isolation/border_codec.hpp"
#include "runtime/service/calls/batch_job.hpp"

namespace troupe::detail {
namespace {

// Further requests stay values until the process has read these.
constexpr std::size_t max_unsent_bytes = 256U << 10U;
constexpr duration max_time_to_begin = std::chrono::milliseconds(250);
// With the way to the process and back.
constexpr duration max_short_round_trip = std::chrono::milliseconds(1);

any_result outcome_in(const isolation::frame& arrived, const codec& type) {
  if (arrived.kind == isolation::frame_kind::error) {
    const auto failure = isolation::read_body<isolation::error_message>(arrived);
    return from_handler({.code = failure.code,
                         .text = reported_text(failure.text),
                         .retry_after = failure.retry_after,
                         .cause = failure.cause});
  }
  any_result value =
      isolation::decode(type, isolation::read_body<isolation::response_message>(arrived).payload);
  if (value) return value;
  return caused_by(failure_cause::conversion,
                   {errc::internal, concat({"the response of the worker's process is broken: ",
                                            value.error().text})});
}

void add_waiting_service(call_origin& origin, std::uint32_t id) {
  for (std::uint32_t& slot : origin.waiting) {
    if (slot == 0) slot = id;
    if (slot == id) return;
  }
}

}  // namespace

std::shared_ptr<live_seam> process_requests::make_seam() const {
  fault_agent* const agent = fault_agent::of_this_process();
  if (agent == nullptr) return nullptr;
  return agent->seam_of(queue_.path, [slot = fault_](process_fault defect) {
    if (defect == process_fault::leak && !slot->has_memory_limit) return false;
    slot->next = defect;
    return true;
  });
}

bool process_requests::take() {
  const bool has_any = !queue_.taken.empty();
  taken_ += queue_.taken.size();
  std::ranges::move(queue_.taken, std::back_inserter(waiting_));
  queue_.taken.clear();
  return has_any;
}

bool process_requests::has_waiting() const {
  if (!seam_ || !seam_->is_slow() || open_.empty()) return !waiting_.empty();
  return std::ranges::any_of(waiting_, [](const assigned_attempt& attempt) {
    return attempt.job->origin.is_admitted;  // An open request may wait for it.
  });
}

void process_requests::write(time_point now) {
  if (open_.empty()) run_start_ = now;
  for (; has_waiting() && unsent_.size() < max_unsent_bytes; waiting_.pop_front()) {
    const std::uint64_t first = last_number_ + 1;
    open_attempt added{std::move(waiting_.front())};
    error problem;
    if (service_.options.batch.max_size > 1) {
      write_batch(added, now);
    } else {
      problem = write_request(*added.attempt.job, added, now);
    }
    if (last_number_ >= first) {
      open_.emplace_hint(open_.end(), first, std::move(added));
    } else {
      report(added.attempt.ticket,
             problem ? any_result(problem) : to_any(std::move(added.results)));
    }
  }
}

// The count is known only after the requests, since some may not go.
void process_requests::write_batch(open_attempt& added, time_point now) {
  const std::size_t offset = unsent_.size();
  for (const auto& job : static_cast<const batch_job*>(added.attempt.job->request.get())->members) {
    const error problem = write_request(*job, added, now);
    if (!problem) added.unanswered.emplace(last_number_, added.results.size());
    added.results.emplace_back(problem);
  }
  if (added.unanswered.empty()) return;
  std::string head;
  isolation::append_frame(
      head, added.unanswered.begin()->first,
      isolation::batch_message{static_cast<std::uint32_t>(added.unanswered.size())});
  unsent_.insert(offset, head);
}

error process_requests::write_request(const service_job& job, open_attempt& added, time_point now) {
  const call_attributes& attributes = or_defaults(job.attributes);
  if (now >= job.deadline)
    return {errc::deadline_exceeded, "the deadline had passed when the worker was free"};
  if (attributes.cancel.stop_requested()) return {errc::cancelled, "the call was cancelled"};
  const result<std::string> payload =
      isolation::encode(service_.codecs.request, job.request, service_.start.max_message_bytes);
  if (!payload) return caused_by(failure_cause::conversion, payload.error());
  if (job.begun) *job.begun = now;
  isolation::request_message message{
      .context = isolation::context_of(job.deadline, job.id, job.trace, attributes),
      .payload = *payload,
      .is_cancellable = attributes.cancel.stop_possible()};
  if (seam_) {
    const live_seam::request_fault injected = seam_->next_fault(job);
    if (injected.failure) {
      error failure = from_handler(injected.failure);
      record_outcome(added, failure, now);
      return failure;
    }
    message.fault = injected.defect;
    pause_ = std::max(pause_, injected.delay);
    is_paused_ = is_paused_ || pause_ > duration{0};
  }
  if (fault_->next != process_fault::none)
    message.fault = fault_->next.exchange(process_fault::none);
  if (may_stream_) message.credit = streams_.open(last_number_ + 1, job);
  isolation::append_frame(unsent_, ++last_number_, message);
  if (!message.is_cancellable) return {};
  added.on_cancel.push_back(std::make_unique<std::stop_callback<std::function<void()>>>(
      attributes.cancel, [this, post = post_, number = last_number_] {
        post([this, number] {
          isolation::append_frame(unsent_, number, isolation::cancel_message{});
        });
      }));
  return {};
}

bool process_requests::warm_up(time_point deadline) {
  const std::vector<any_value>& requests = service_.options.warm_up.requests;
  while (!awaits_warm_up_ && next_warm_up_ < requests.size()) {
    const result<std::string> payload = isolation::encode(
        service_.codecs.request, requests[next_warm_up_++], service_.start.max_message_bytes);
    if (!payload) {
      end_warm_up(payload.error());
      continue;
    }
    isolation::request_message message{.context = {.deadline = deadline}, .payload = *payload};
    service_.node.host->assign_ids(message.context.id, message.context.trace);
    message.context.trace.position = trace_position::untraced();
    warm_ups_ = ++last_number_;
    isolation::append_frame(unsent_, last_number_, message);
    awaits_warm_up_ = true;
  }
  return awaits_warm_up_;
}

// The cause may be a service that the handler calls, and that must not keep a worker from its restart.
void process_requests::end_warm_up(const any_result& response) {
  awaits_warm_up_ = false;
  if (response) return;
  service_.log.warn("worker_warm_up_failed",
                    {{"worker", queue_.path}, {"reason", response.error().text}});
}

process_requests::open_table::const_iterator process_requests::find(std::uint64_t number) const {
  auto found = open_.upper_bound(number);
  if (found == open_.begin()) return open_.end();
  --found;
  return found->first == number || found->second.unanswered.contains(number) ? found : open_.end();
}

void process_requests::answer(const isolation::frame& arrived, time_point now) {
  if (arrived.id == 0 || arrived.id > last_number_) {
    throw isolation::protocol_error(
        concat({"has answered request ", std::to_string(arrived.id), ", which it never got"}));
  }
  if (arrived.id <= warm_ups_) return end_warm_up(outcome_in(arrived, service_.codecs.response));
  const auto found = find(arrived.id);
  if (found == open_.end()) return;  // It has expired.
  if (arrived.kind == isolation::frame_kind::chunk) return streams_.accept(arrived, now);
  streams_.close(arrived.id);
  any_result response = outcome_in(arrived, service_.codecs.response);
  open_attempt& open = open_.erase(found, found)->second;  // the same, to be changed
  record_outcome(open, response, now);
  if (!open.results.empty()) {
    if (const auto member = open.unanswered.extract(arrived.id))
      open.results[member.mapped()] = std::move(response);
    if (!open.unanswered.empty()) return;
    response = to_any(std::move(open.results));
  }
  report(open.attempt.ticket, std::move(response));
  open_.erase(found);
  const bool was_short = now - std::exchange(run_start_, now) <= max_short_round_trip || suspends_;
  queue_.pace.record_run(was_short && !failures_.is_too_long());
}

// A caller chooses its deadline, so a late failure is no evidence.
void process_requests::record_outcome(const open_attempt& open, const any_result& response,
                                      time_point now) {
  std::atomic<bool>& has_succeeded = *service_.has_succeeded;
  if (response) {
    if (!has_succeeded) has_succeeded = true;
    return failures_.record_success(now);
  }
  const service_job& job = *open.attempt.job;
  if (!has_succeeded || open.has_failed_call || job.origin.is_repeated || now >= job.deadline)
    return;
  if (is_caused_by(failure_cause::handler, response.error()) &&
      evidence_in(response.error()) == call_outcome::failed)
    failures_.record_failure(now);
}

const service_job* process_requests::job_in(const open_attempt& open, request_id request) const {
  const service_job& job = *open.attempt.job;
  if (service_.options.batch.max_size <= 1) return job.id == request ? &job : nullptr;
  for (const auto& member : static_cast<const batch_job*>(job.request.get())->members) {
    if (member->id == request) return member.get();
  }
  return nullptr;
}

call_origin process_requests::nested_origin(request_id request) const {
  call_origin out{.is_nested = request != request_id{}};
  for (const auto& [number, open] : open_) {
    const service_job* const job = job_in(open, request);
    if (job == nullptr) continue;
    out.source = job->origin.source;
    out.is_repeated = job->origin.is_repeated;
    add_waiting_service(out, service_.id);
    for (const std::uint32_t id : job->origin.waiting) add_waiting_service(out, id);
  }
  return out;
}

// This also covers a worker that sends no cause, and a handler that wraps the error in one of its own.
void process_requests::note_failed_call(request_id request, const error& failure) {
  if (verdict_on(failure).is_final) return;
  for (auto& [number, open] : open_) {
    if (job_in(open, request) != nullptr) open.has_failed_call = true;
  }
}

void process_requests::observe(const isolation::child_status& status, time_point now) {
  const bool is_stuck = std::exchange(last_status_, status) == status && status.running != 0;
  if (open_.empty()) return;
  const bool ignores_page =
      status.begun == 0 && (oldest() > 1 || now - run_start_ > max_time_to_begin);
  const bool has_left_one_open = std::ranges::any_of(open_, [&](const auto& entry) {
    return entry.first <= status.begun && entry.first != status.running;
  });
  suspends_ = (is_concurrent_ || ignores_page || has_left_one_open) && !is_stuck && !is_paused_;
}

// A worker that replaces its process, or is about to, counts as busy.
std::uint64_t process_requests::through(bool serves) const {
  if (failures_.is_too_long() && std::chrono::steady_clock::now() < failures_.end_of_hold())
    return taken_ - std::max<std::size_t>(size(), 1);
  if (!serves && size() == 0 && taken_ > 0) return taken_ - 1;
  return taken_ - (suspends_ ? waiting_.size() : size());
}

void process_requests::report(const attempt_ticket& ticket, any_result response) {
  if (response) {
    queue_.reports.emplace_back(ended_attempt<any_value>{ticket, *std::move(response)});
  } else {
    queue_.reports.emplace_back(
        ended_attempt<caf::error>{ticket, error_with_cause(response.error())});
  }
}

void process_requests::expire(const isolation::child_status& status, time_point now) {
  streams_.check(now);
  std::erase_if(open_, [&](const auto& entry) {
    const auto& [number, open] = entry;
    if (number > status.begun || number == status.running || now < open.attempt.job->deadline)
      return false;
    report(open.attempt.ticket, error{errc::deadline_exceeded, "no answer before the deadline"});
    streams_.close(number);
    return true;
  });
}

isolation::child_watch::sample process_requests::sample(isolation::child_status status) const {
  if (status == isolation::child_status{}) status.running = oldest();  // It does not use its page.
  if (is_paused_) status.running = oldest();
  status.turns += streams_.progress_of(status.running);
  isolation::child_watch::sample out{
      .status = status,
      .has_unbegun_request = !open_.empty() && open_.rbegin()->first > status.begun};
  if (const auto running = find(status.running); running != open_.end())
    out.running_deadline = running->second.attempt.job->deadline;
  return out;
}

log_context process_requests::ids_of(std::uint64_t number) const {
  const auto found = find(number);
  if (found == open_.end()) return {};
  return {found->second.attempt.job->id, found->second.attempt.job->trace};
}

crash_counter::cause process_requests::cause_of(std::uint64_t culprit) const {
  const auto found = find(culprit);
  if (found == open_.end()) return {};
  const service_job& job = *found->second.attempt.job;
  const std::string& key = or_defaults(job.attributes).routing_key;
  // A client may send one id with all its requests.
  const auto deadline = static_cast<std::uint64_t>(job.deadline.time_since_epoch().count());
  return {.request = mix(job.id.value, deadline),
          .key = key.empty() ? 0 : std::hash<std::string>()(key)};
}

// The crash is reported first, so that the router does not count the attempts of the others.
caf::error process_requests::lose(std::uint64_t culprit, std::uint64_t begun,
                                  const std::string& reason) {
  const auto found = find(culprit);
  caf::error crash = crash_error_with(reason, ids_of(culprit).request, found != open_.end());
  if (found != open_.end()) {
    queue_.reports.emplace_back(ended_attempt<caf::error>{found->second.attempt.ticket, crash});
    open_.erase(found);
  }
  give_back(begun);
  return crash;
}

void process_requests::give_back(std::uint64_t begun) {
  for (auto& [number, open] : std::exchange(open_, {})) {
    if (service_.start.never_repeats && (number <= begun || begun == 0)) {
      queue_.reports.emplace_back(ended_attempt<caf::error>{
          open.attempt.ticket,
          make_error(errc::unavailable, "the worker ended before it responded")});
    } else {
      queue_.taken.push_back(std::move(open.attempt));
    }
  }
  std::ranges::move(waiting_, std::back_inserter(queue_.taken));
  waiting_.clear();
}

}  // namespace troupe::detail
