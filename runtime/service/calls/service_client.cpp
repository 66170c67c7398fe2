#include "runtime/service/calls/service_client.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/support/text.hpp>

#include <deque>
#include <utility>

#include "messages/failure_rules.hpp"
#include "messages/failure_text.hpp"
#include "messages/versions.hpp"
#include "runtime/routing/call_spans.hpp"
#include "runtime/service/calls/caller_list.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/fault_seam.hpp"
#include "runtime/service/service_id.hpp"

namespace troupe::detail {

namespace {

// The router responds by the deadline. If it could not run for this long after it, a waiting thread
// ends the request itself.
constexpr duration router_grace = std::chrono::milliseconds(500);

any_result response_in(caf::type_erased_tuple* content, const void* request) {
  if (content != nullptr && content->match_elements<service_response>() &&
      content->get_as<service_response>(0).request.get() == request) {
    return std::move(content->get_mutable_as<service_response>(0).value);
  }
  if (content != nullptr && content->match_elements<caf::error>()) {
    return to_error(content->get_as<caf::error>(0));
  }
  return error{errc::unavailable, "the request was lost: the service was stopped or restarted"};
}

[[gnu::noinline]] void send_as_message(const caf::actor& receiver,
                                       const std::shared_ptr<service_call>& call) {
  auto respond = [call, sent = call->job.request.get()](caf::type_erased_tuple* content) {
    call->respond(response_in(content, sent));
  };
  send_request(receiver.home_system(), receiver, std::move(respond), std::move(call->job));
}

[[gnu::noinline]] error no_room(bool is_admitted) {
  const char* const reason = is_admitted
                                 ? "the requests of the service await as many calls of itself as "
                                   "they may: end the recursion, or raise waiting_limit"
                                 : "as many requests wait for a worker as may (waiting_limit)";
  return caused_by(failure_cause::limit,
                   {errc::overloaded, reason, std::chrono::milliseconds(100)});
}

class missing_client final : public service_client {
 public:
  [[nodiscard]] time_point now() const override { return {}; }
  void send(outgoing_request request, std::move_only_function<void(any_result)> done) override {
    done(call(std::move(request)));
  }
  [[nodiscard]] any_result call(outgoing_request /*request*/) override {
    return not_run({errc::unavailable, "this handle has no service: assign it what `add` returns"});
  }
  void count_rejection() override {}
  [[nodiscard]] std::shared_ptr<service_client> spawn(spawn_order& /*order*/) override {
    return missing_service();
  }
  [[nodiscard]] error post(any_value&& /*message*/, const shared_attributes& /*attributes*/,
                           send_mode /*mode*/) override {
    return call({}).error();
  }
};

/// Responses that arrive while this thread sends a request, because the request was rejected at once.
/// They are delivered when the permit of the node has been released. A callback may send further
/// requests, so they wait for their turn instead of filling the stack.
thread_local std::deque<std::move_only_function<void()>> early_responses;
// These need no construction, which each use would have to check.
thread_local bool is_sending = false;
thread_local bool has_early_responses = false;

template <class Delivery>
[[gnu::noinline]] void deliver(Delivery delivery) {
  if (is_sending) {
    early_responses.emplace_back(std::move(delivery));
    has_early_responses = true;
  } else {
    delivery();
  }
}

[[gnu::noinline]] void deliver_rejection(std::move_only_function<void(any_result)>& done,
                                         error& problem, const logger& log) {
  deliver_response(std::move(done), not_run(std::move(problem)), log);
}

[[gnu::noinline]] void deliver_early_responses() {
  while (has_early_responses) {
    auto delivery = std::move(early_responses.front());
    early_responses.pop_front();
    has_early_responses = !early_responses.empty();
    delivery();
  }
}

}  // namespace

error check_attributes(const shared_attributes& attributes) {
  const call_attributes& all = or_defaults(attributes);
  if (all.cancel.stop_requested()) return {errc::cancelled, "the call was cancelled"};
  if (all.caller.size() > max_caller_bytes) {
    return {errc::too_large, "the name of a caller has at most 256 bytes"};
  }
  if (all.routing_key.size() > max_routing_key_bytes) {
    return {errc::too_large, "a routing key has at most 512 bytes"};
  }
  if (all.trace_state.size() > max_trace_state_bytes) {
    return {errc::too_large, "a trace state has at most 512 bytes"};
  }
  if (all.idempotency_key.size() > max_idempotency_key_bytes) {
    return {errc::too_large, "an idempotency key has at most 256 bytes"};
  }
  if (!all.version.empty() && !is_plain_file_name(all.version)) {
    return {errc::bad_input, concat({"that is no name of a version: ", plain_name_rule})};
  }
  return all.priority > call_priority::urgent ? error{errc::bad_input, "there is no such priority"}
                                              : error{};
}

shared_attributes passed_on(const shared_attributes& attributes) {
  if (!attributes || (attributes->version.empty() && !attributes->receipt)) return attributes;
  auto out = std::make_shared<linked_attributes>();
  static_cast<call_attributes&>(*out) = *attributes;
  out->version.clear();
  out->pins_as_guest = false;
  out->receipt.reset();
  out->sources.first = attributes;  // It may forward a cancellation.
  return out;
}

const std::string* key_of(const any_value& request) {
  const auto* const envelope = envelope_of<key_envelope>(request);
  return envelope == nullptr ? nullptr : envelope->name;
}

void hosted_client::send(outgoing_request request, std::move_only_function<void(any_result)> done) {
  const bool is_outermost = !std::exchange(is_sending, true);
  if (!is_output_held() || !hold_call(*this, request, done)) [[likely]] {
    const output_scope outside(nullptr);
    if (auto problem = try_send(request, done)) deliver_rejection(done, problem, home_->log);
  }
  if (!is_outermost) return;
  if (has_early_responses) deliver_early_responses();
  is_sending = false;
}

outgoing_request hosted_client::request_for_send(any_value&& message,
                                                 const shared_attributes& attributes) const {
  const log_context ids = call_of_thread == nullptr ? log_context{} : call_of_thread->ids;
  const time_point sent = now();
  return {.content = std::move(message),
          .deadline = sent + send_time(),
          .id = ids.request,
          .trace = ids.trace,
          .attributes = attributes,
          .sent = sent,
          .origin = {.source = call_origin::kind::send}};
}

error hosted_client::post(any_value&& message, const shared_attributes& attributes,
                          send_mode mode) {
  std::shared_ptr<lost_messages> lost = losses();
  if (!lost) return service_client::post(std::move(message), attributes, mode);
  if (is_output_held()) return hold_send(*this, std::move(message), attributes, mode);
  const bool may_wait = mode == send_mode::if_room;
  if (may_wait && !has_room_for_sender()) return not_run(no_room(false));
  outgoing_request request = request_for_send(std::move(message), attributes);
  std::move_only_function<void(any_result)> done =
      [lost = std::move(lost)](const any_result& response) {
        if (!response) lost->count(response.error());
      };
  const bool is_outermost = !std::exchange(is_sending, true);
  error problem = try_send(request, done);
  if (is_outermost && has_early_responses) deliver_early_responses();
  is_sending = !is_outermost;
  if (!problem) return problem;
  if (!may_wait || problem.code != errc::overloaded) losses()->count(problem);
  return not_run(std::move(problem));
}

void deliver_response(std::move_only_function<void(any_result)> done, any_result response,
                      logger log) {
  if (!is_sending) return invoke_callback(done, std::move(response), log);
  deliver([done = std::move(done), response = std::move(response), log = std::move(log)]() mutable {
    invoke_callback(done, std::move(response), log);
  });
}

routed_service_client::routed_service_client(dependencies deps)
    : standalone_client(deps.host, deps.deadline, deps.log),
      deps_(std::move(deps)),
      id_(service_id(concat({"services/", deps_.span_name}))) {
  const std::shared_ptr<watchdog> watch = deps_.host->watch();
  open_ = std::make_shared<caller_list>(deps_.open_in_node, watch, deps_.calls, deps_.log);
  if (watch) watch->add_calls(open_);
}

std::uint64_t routed_service_client::open_requests() const {
  const versioned_calls* versions = versions_.load(std::memory_order_acquire);
  if (versions != nullptr) return versions->open_requests();
  return open_->awaited() + (deps_.calls ? deps_.calls->unrouted_requests() : 0);
}

[[gnu::hot, gnu::flatten]] error routed_service_client::try_send(
    outgoing_request& request, std::move_only_function<void(any_result)>& done) {
  if (request.attributes) {
    if (auto problem = check_attributes(request.attributes)) return problem;
  }
  if (auto* versions = versions_.load(std::memory_order_acquire))
    return versions->send(request, done);
  const bool is_nested = static_cast<bool>(request.id);
  if (request.attributes && (!request.attributes->version.empty() || request.attributes->receipt)) {
    if (auto problem = name_version(request)) return problem;
  }
  return deps_.fallback ? send_with_fallback(request, done, is_nested)
                        : send_to_router(request, done, is_nested);
}

[[gnu::noinline]] error routed_service_client::send_with_fallback(
    outgoing_request& request, std::move_only_function<void(any_result)>& done, bool is_nested) {
  deps_.host->assign_ids(request.id, request.trace);
  cover_by_fallback(request, done);
  if (auto problem = send_to_router(request, done, is_nested)) {
    deliver_rejection(done, problem, deps_.log);
  }
  return {};
}

[[gnu::noinline]] error routed_service_client::name_version(outgoing_request& request) const {
  const call_attributes& attributes = *request.attributes;
  const std::string& pinned = attributes.version;
  if (!pinned.empty() && pinned != deps_.version && pinned != best_version) {
    return {errc::bad_input, concat({"the service '", deps_.name, "' has no version ", pinned,
                                     "; it has ", deps_.version})};
  }
  if (attributes.receipt) {
    deps_.host->assign_ids(request.id, request.trace);
    *attributes.receipt = {deps_.version, request.id};
  }
  request.attributes = passed_on(request.attributes);
  return {};
}

std::shared_ptr<routed_service_client> routed_service_client::twin() const {
  auto out = std::make_shared<routed_service_client>(deps_);
  out->open_ = open_;
  return out;
}

std::size_t routed_service_client::suspended_requests() const {
  return deps_.calls ? deps_.calls->suspended_requests() : 0;
}

void routed_service_client::route_by(std::shared_ptr<versioned_calls> versions) {
  owned_versions_ = std::move(versions);
  versions_.store(owned_versions_.get(), std::memory_order_release);
}

error routed_service_client::invalidate(const any_value& request) {
  if (is_output_held())
    return hold_effect(*this, [request](service_client& own) { return own.invalidate(request); });
  if (auto problem = invalidate_locally(request)) return problem;
  return deps_.on_invalidation(request);
}

error routed_service_client::invalidate_locally(const any_value& request) {
  if (auto* versions = versions_.load(std::memory_order_acquire))
    return versions->invalidate(request);
  const auto permit = deps_.host->enter_nested();
  if (!permit) return permit.error();
  const auto cache = deps_.cache.lock();
  if (!cache) return service_client::invalidate(request);
  try {
    cache->invalidate(request);
  } catch (...) {
    return {errc::crashed, "cache_key threw: " + text_of(std::current_exception())};
  }
  return {};
}

class routed_service_client::open_call final : public service_call {
 public:
  // The router gets its time also for a call whose deadline had passed before.
  template <class Make>
  open_call(Make make, const std::shared_ptr<caller_list>& list,
            std::move_only_function<void(any_result)>&& done)
      : service_call(make),
        list_(list),
        entry_{std::move(done), std::max(job.deadline, job.sent), job.origin.is_admitted} {
    list_->add(entry_);
  }
  ~open_call() override {
    if (list_) lose();
  }
  open_call(const open_call&) = delete;
  open_call& operator=(const open_call&) = delete;

  [[gnu::hot, gnu::flatten]] void respond(any_result&& response) override {
    const std::shared_ptr<caller_list> list = std::move(list_);
    list->remove(entry_);
    if (is_sending) {
      return deliver([list, done = std::move(entry_.done), response]() mutable {
        list->finish(done, std::move(response));
      });
    }
    list->finish(entry_.done, std::move(response));
    entry_.done = nullptr;
  }

 private:
  [[gnu::noinline]] void lose() { respond(response_in(nullptr, nullptr)); }

  std::shared_ptr<caller_list> list_;  // until the response
  caller_list::entry entry_;
};

// New and admitted calls have a bound each, so that neither kind shuts out the other.
inline bool routed_service_client::has_room(bool is_admitted) const {
  constexpr std::uint64_t min_admitted = 20'000;
  const std::uint64_t max_open = deps_.max_open + (deps_.calls ? deps_.calls->capacity() : 0);
  if (is_admitted) return open_->admitted() < std::max(2 * max_open, min_admitted);
  return open_->size() <
         max_open + open_->admitted() + open_->deferred.load(std::memory_order_relaxed);
}

bool routed_service_client::add_deferred(std::uint64_t max_deferred) const noexcept {
  if (open_->deferred >= max_deferred) return false;
  ++open_->deferred;
  return true;
}

void routed_service_client::remove_deferred() const noexcept { --open_->deferred; }

[[gnu::hot, gnu::flatten]] error routed_service_client::send_to_router(
    outgoing_request& request, std::move_only_function<void(any_result)>& done, bool is_nested) {
  auto& host = *deps_.host;
  const auto permit = is_nested ? host.enter_nested() : host.enter();
  if (!permit) return permit.error();
  std::optional<caf::actor> receiver;  // a `bare_worker`, or a `fault_seam`
  if (!deps_.calls || !deps_.calls->is_open()) receiver = deps_.router->get();
  if (receiver && !*receiver) {
    return reject(request, {errc::unavailable, "the service '" + deps_.name + "' does not run"});
  }
  call_origin& origin = request.origin;
  origin.is_admitted = origin.waiting[0] != 0 && std::ranges::count(origin.waiting, id_) > 0;
  if (!has_room(origin.is_admitted)) return reject(request, no_room(origin.is_admitted));
  std::uint64_t work_id = 0;
  try {
    work_id = deps_.work_id(request.content);  // a function of the program
  } catch (...) {
    return {errc::crashed, "work_id threw: " + text_of(std::current_exception())};
  }
  host.assign_ids(request.id, request.trace);
  if (!deps_.calls && deps_.traces && deps_.traces->wants(request.trace)) trace_call(request, done);
  const time_point sent = request.sent == time_point{} ? now() : request.sent;
  const auto make_job = [&] {
    // With a constant among these, GCC would first fill the job with zeros.
    auto [is_batch, begun] = std::pair<bool, decltype(service_job::begun)>();
    const content_hash content{work_id, work_id};
    return service_job{.id = request.id,
                       .trace = request.trace,
                       .deadline = request.deadline,
                       .cost = deps_.cost,
                       .content = content,
                       .hedge = deps_.hedges && !(request.attributes && request.attributes->stream),
                       .is_batch = is_batch,
                       .request = std::move(request.content),
                       .attributes = std::move(request.attributes),
                       .sent = sent,
                       .begun = std::move(begun),
                       .origin = origin};
  };
  std::shared_ptr<service_call> call =
      std::make_shared<open_call>(make_job, open_, std::move(done));
  if (!receiver || (deps_.calls && !needs_messages(*receiver))) {
    deps_.calls->submit(std::move(call));
    return {};
  }
  send_as_message(*receiver, call);
  return {};
}

std::shared_ptr<service_call> routed_service_client::make_begun_call(
    outgoing_request&& request, std::move_only_function<void(any_result)>&& done) const {
  const auto make_job = [&] {
    return service_job{.id = request.id,
                       .trace = request.trace,
                       .deadline = request.deadline,
                       .cost = deps_.cost,
                       .request = std::move(request.content),
                       .attributes = std::move(request.attributes),
                       .sent = request.sent,
                       .origin = request.origin};
  };
  return std::make_shared<open_call>(make_job, open_, std::move(done));
}

[[gnu::noinline]] error routed_service_client::reject(const outgoing_request& request,
                                                      error reason) const {
  count_failure(reason.code, request.origin);
  if (!deps_.traces || !deps_.traces->wants(request.trace)) return reason;
  trace_id trace = request.trace;
  if (trace == trace_id{}) trace = deps_.traces->new_trace_id();
  const routing::span_target target{deps_.traces, deps_.span_name, deps_.version};
  const auto& source = routing::call_operation(target);
  if (auto span = deps_.traces->begin(source, trace, now())) {
    span->code = reason.code;
    span->details = std::make_shared<const tracing::span_details>(
        tracing::span_details{.events = {{std::string(tracing::rejection_event)}}});
    deps_.traces->record(*std::move(span));
  }
  return reason;
}

[[gnu::noinline]] void routed_service_client::trace_call(
    outgoing_request& request, std::move_only_function<void(any_result)>& done) const {
  const routing::span_target target{deps_.traces, deps_.span_name, deps_.version};
  const auto& source = routing::call_operation(target);
  auto begun = deps_.traces->begin(source, request.trace, now());
  if (!begun) return;
  done = [traces = deps_.traces, span = *std::move(begun),
          caller = std::move(done)](any_result response) mutable {
    span.end = traces->now().time_since_epoch();
    span.code = response ? errc::none : response.error().code;
    if (span.has_failed() && !response.error().is_passed_on)
      tracing::add_event(span, tracing::make_failure_event(response.error().text));
    traces->record(std::move(span));
    if (caller) caller(std::move(response));
  };
}

// The response is only stored, so it may arrive at any moment, also while this thread delivers others.
any_result hosted_client::call(outgoing_request request) {
  if (auto problem = host().check_blocking()) return not_run(std::move(problem));
  const auto deadline = request.deadline;
  if (is_output_held()) [[unlikely]] {
    if (error problem = await_commit(host(), deadline)) return problem;
  }
  const output_scope outside(nullptr);
  const auto response = std::make_shared<awaited_value<any_result>>();
  std::move_only_function<void(any_result)> done = [response](any_result value) {
    response->set(std::move(value));
  };
  const bool was_sending = std::exchange(is_sending, false);
  auto problem = try_send(request, done);
  auto value = problem ? std::nullopt : wait_for(host(), *response, deadline + router_grace);
  is_sending = was_sending;
  if (problem) return not_run(std::move(problem));
  if (value) return *std::move(value);
  return error{errc::deadline_exceeded, "no response before the deadline: the node is stuck"};
}

[[gnu::noinline]] std::shared_ptr<service_client> missing_service() {
  static const auto client = std::make_shared<missing_client>();
  return client;
}

}  // namespace troupe::detail
