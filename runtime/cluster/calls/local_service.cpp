#include "runtime/cluster/calls/local_service.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/transport/recycled.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::cluster {
namespace {

using detail::any_result;
using detail::any_value;

error conversion_error(std::string_view problem, std::string_view subject) {
  return caused_by(failure_cause::conversion, {errc::bad_input, concat({problem, subject})});
}

// A request that this node cannot read stands for all. A service without a cache has nothing to forget.
wire::Reply invalidate(const local_service& service, const wire::Call& call) {
  const bool is_single = call.order().kind() == wire::Order::INVALIDATE &&
                         call.order().signature() == service.offer.signature();
  const any_result request =
      is_single ? decode(service.codecs.request, call.payload()) : any_value();
  const error problem = service.client->invalidate_locally(request ? *request : nullptr);
  return problem && problem.code != errc::bad_input ? failure(problem) : wire::Reply();
}

detail::chunk_reader encoding_reader(const detail::codec& type, chunk_callback on_chunk,
                                     std::shared_ptr<const call_receipt> receipt) {
  return [type, on_chunk = std::move(on_chunk), receipt = std::move(receipt)](
             const any_value& value, const chunk_taken& taken) -> error {
    result<std::string> payload = encode(type, value);
    if (!payload) return payload.error();
    wire::Chunk chunk;
    chunk.set_payload(*std::move(payload));
    if (receipt) chunk.set_version(receipt->version);
    on_chunk(std::move(chunk), taken);
    return {};
  };
}

wire::Reply reply_with(const any_result& response, const detail::codec& type) {
  if (!response) return failure(response.error());
  if (!*response) {
    wire::Reply moved = misrouted("the singleton is moving to another node");
    moved.set_not_run(false);  // An earlier attempt may have crashed its worker.
    return moved;
  }
  auto payload = encode(type, *response);
  if (!payload) return failure(payload.error());
  wire::Reply reply;
  reply.set_payload(*std::move(payload));
  return reply;
}

/// A null request only makes it look at the lease. Without the lease, its response is null.
class singleton_runner final : public detail::any_worker {
 public:
  singleton_runner(detail::singleton_factory make, std::shared_ptr<lease_slot> slot)
      : make_(std::move(make)), slot_(std::move(slot)) {
    apply_lease(nullptr);
  }

  [[nodiscard]] std::optional<any_result> handle(const any_value& request, call_context& context,
                                                 const make_late_response& later) override {
    apply_lease(context.scope().get());
    if (!request || !worker_) return any_value();
    return worker_->handle(request, context, later);
  }

 private:
  void apply_lease(detail::worker_scope* scope) {
    if (lease_ && !lease_->has_ended()) return;
    if (scope != nullptr) scope->cancel_timers();
    worker_.reset();
    lease_ = slot_->borrow();
    if (!lease_) return;
    try {
      worker_ = make_(*lease_);
    } catch (...) {
      slot_->report_start(false);
      throw;
    }
    slot_->report_start(true);
  }

  detail::singleton_factory make_;
  std::shared_ptr<lease_slot> slot_;
  std::shared_ptr<const lease> lease_;
  std::unique_ptr<detail::any_worker> worker_;
};

}  // namespace

detail::shared_attributes attributes_of(const wire::Call& call, const std::stop_token& cancel) {
  if (call.caller().empty() && call.routing_key().empty() && !cancel.stop_possible() &&
      call.version().empty() && call.trace_state().empty() && !call.has_identity() &&
      !call.wants_version() && call.priority() == wire::Call::NORMAL)
    return nullptr;
  call_attributes out{.caller = call.caller(),
                      .routing_key = call.routing_key(),
                      .cancel = cancel,
                      .version = call.version(),
                      .trace_state = call.trace_state(),
                      .idempotency_key = call.identity().idempotency_key(),
                      .accepts_changed_request = call.identity().accepts_changed_request()};
  out.pins_as_guest = call.pins_as_guest();
  if (call.wants_version()) out.receipt = std::make_shared<call_receipt>();
  if (call.priority() == wire::Call::BACKGROUND) out.priority = call_priority::background;
  if (call.priority() == wire::Call::URGENT) out.priority = call_priority::urgent;
  return out == call_attributes{} ? nullptr
                                  : std::make_shared<const call_attributes>(std::move(out));
}

result<std::string> encode(const detail::codec& type, const any_value& value) {
  return encode(type, value.get());
}

error append_encoded(const detail::codec& type, const void* value, std::string& bytes) try {
  type.append(value, bytes);
  return {};
} catch (...) {
  return conversion_error("to_proto threw: ", text_of(std::current_exception()));
}

// Most messages then take one allocation, although their parts are written one by one.
result<std::string> encode(const detail::codec& type, const void* value) {
  thread_local std::string scratch;
  std::string bytes = std::exchange(scratch, {});  // A conversion may send.
  bytes.clear();
  if (error problem = append_encoded(type, value, bytes)) return problem;
  if (bytes.capacity() > max_recycled_bytes) return bytes;
  scratch.swap(bytes);
  return scratch;
}

any_result decode(const detail::codec& type, std::string_view bytes) try {
  if (auto value = type.decode == nullptr ? nullptr : type.decode(bytes)) return value;
  return conversion_error("the message is no valid ", type.message_name);
} catch (...) {
  return conversion_error("from_proto threw: ", text_of(std::current_exception()));
}

watched_outcome::watched_outcome(const local_service& service,
                                 const detail::outgoing_request& request)
    : is_repeated_(request.origin.is_repeated) {
  if (service.offer.kind() != wire::Offer::STATELESS ||
      (request.attributes && !request.attributes->version.empty()))
    return;
  standing_ = service.standing;
  clock_ = service.client;
  if (standing_->failures.is_failing())
    standing_->failures.record_start(clock_->now(), service.offer.repeatable());
}

void watched_outcome::record(const any_result& response) const {
  if (!standing_) return;
  if (response) return standing_->failures.record_success();
  const error& problem = response.error();
  // Calls that the handler turns away would otherwise use up the budget of retries.
  const bool is_turned_away =
      is_caused_by(failure_cause::handler, problem) && verdict_on(problem).goes_elsewhere;
  if (!is_repeated_ && (is_turned_away || evidence_in(problem) == call_outcome::failed))
    standing_->failures.record_failure(clock_->now());
}

// A call that a limit has rejected stays: it would have spilled if another member had room.
bool watched_outcome::goes_elsewhere(const error& problem) const {
  // The breaker may be that of a dependency on this node, or an interceptor of the program.
  if (problem.cause == failure_cause::breaker || is_caused_by(failure_cause::validator, problem))
    return verdict_on(problem).goes_elsewhere && evidence_in(problem) == call_outcome::failed;
  if (!standing_ || !standing_->has_relief || !is_caused_by(failure_cause::handler, problem))
    return false;
  return verdict_on(problem).goes_elsewhere ||
         (standing_->failures.is_failing() && leaves_failing_node(problem));
}

error local_service::empty_cache() const {
  if (!client || offer.kind() != wire::Offer::STATELESS) return {};
  return error_in(invalidate(*this, order_call(wire::Order::INVALIDATE_ALL, offer.service())));
}

void local_service::set_spill_threshold(double calls_per_worker) const {
  standing->has_relief = calls_per_worker < never_spills;
  if (spill_threshold) *spill_threshold = calls_per_worker;
}

void local_service::execute(wire::Call&& call, time_point deadline, call_control control,
                            local_services::callback done) const {
  if (!client) return done(rejected({errc::bad_input, "a periodic task cannot be called"}));
  if (call.has_order()) return done(invalidate(*this, call));
  auto content = decode_request(call.payload());
  if (!content) return done(reply_to_unreadable(content.error()));
  auto attributes = attributes_of(call, control.cancel);
  if (call.wants_version()) {
    done = [receipt = attributes->receipt, inner = std::move(done)](wire::Reply&& reply) {
      reply.set_version(receipt->version);
      inner(std::move(reply));
    };
  }
  detail::outgoing_request request{.content = *std::move(content),
                                   .deadline = deadline,
                                   .id = {call.request_id()},
                                   .trace = trace_in(call),
                                   .attributes = std::move(attributes),
                                   .origin = origin_in(call)};
  auto respond = [outcome = watched_outcome(*this, request), type = codecs.response,
                  done = std::move(done)](const any_result& response) {
    outcome.record(response);
    done(reply_with(response, type));
  };
  if (!control.on_chunk || !offer.streams() || codecs.response.type == nullptr)
    return client->send(std::move(request), std::move(respond));
  const auto sink = std::make_shared<detail::chunk_sink>(
      *codecs.response.type,
      encoding_reader(codecs.response, std::move(control.on_chunk),
                      detail::or_defaults(request.attributes).receipt),
      std::move(respond), detail::chunk_sink::reader_node::other);
  detail::send_with_sink(*client, std::move(request), sink);
}

void local_service::set_lease(std::uint64_t fencing, time_point valid_until) const {
  if (!lease || !lease->set(fencing, valid_until) || !client) return;
  // If this request fails, the next one or the restart of the worker has the same effect.
  detail::outgoing_request notice{.content = {}, .deadline = client->now() + std::chrono::hours(1)};
  // With them it is accepted while the node stops.
  client->host().assign_ids(notice.id, notice.trace);
  notice.trace.position = trace_position::untraced();
  client->send(std::move(notice), [](const any_result&) {});
}

std::unique_ptr<detail::any_worker> make_singleton_runner(detail::singleton_factory make,
                                                          std::shared_ptr<lease_slot> slot) {
  return std::make_unique<singleton_runner>(std::move(make), std::move(slot));
}

}  // namespace troupe::cluster
