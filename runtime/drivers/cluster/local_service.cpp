#include "runtime/drivers/cluster/local_service.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "runtime/drivers/cluster/dropped_timer.hpp"
#include "runtime/drivers/cluster/hop_spans.hpp"
#include "runtime/drivers/cluster/key_runner.hpp"

namespace troupe::cluster {
namespace {

using detail::any_result;
using detail::any_value;

constexpr std::string_view encoding_threw = "to_proto threw: ";
constexpr std::string_view decoding_threw = "from_proto threw: ";
constexpr std::string_view invalid_message = "the message is no valid ";

detail::shared_attributes attributes_of(const wire::Call& call, const std::stop_token& cancel) {
  call_attributes out{.caller = call.caller(),
                      .routing_key = call.routing_key(),
                      .cancel = cancel,
                      .version = call.version(),
                      .trace_state = call.trace_state(),
                      .idempotency_key = call.identity().idempotency_key(),
                      .accepts_changed_request = call.identity().accepts_changed_request()};
  if (call.wants_version()) out.receipt = std::make_shared<call_receipt>();
  if (call.priority() == wire::Call::BACKGROUND) out.priority = call_priority::background;
  if (call.priority() == wire::Call::URGENT) out.priority = call_priority::urgent;
  return out == call_attributes{} ? nullptr
                                  : std::make_shared<const call_attributes>(std::move(out));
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

result<std::string> encode(const detail::codec& type, const any_value& value) try {
  return type.encode(value);
} catch (...) {
  return error{errc::bad_input, concat({encoding_threw, text_of(std::current_exception())})};
}

any_result decode(const detail::codec& type, const std::string& bytes) try {
  if (auto value = type.decode(bytes)) return value;
  return error{errc::bad_input, concat({invalid_message, type.message_name})};
} catch (...) {
  return error{errc::bad_input, concat({decoding_threw, text_of(std::current_exception())})};
}

bool is_conversion_error(const error& problem) {
  return problem.code == errc::bad_input &&
         (problem.text.starts_with(encoding_threw) || problem.text.starts_with(decoding_threw) ||
          problem.text.starts_with(invalid_message));
}

error check_keyed_response(const keyed_response* response, const void* request) {
  if (response != nullptr && response->request.get() == request) return {};
  return {errc::crashed, "an interceptor cannot respond for a keyed service"};
}

void local_service::execute(wire::Call&& call, time_point deadline, key_state state,
                            call_control control, local_services::callback done) const {
  if (!client) return done(rejected({errc::bad_input, "a periodic task cannot be called"}), {});
  if (call.has_order()) return done(invalidate(*this, call), {});
  auto content = decode(codecs.request, call.payload());
  if (!content) return done(rejected(content.error()), {});
  if (is_keyed(offer)) {
    auto job = std::make_shared<keyed_request>();
    job->key = std::move(*call.mutable_key());
    job->service = std::move(*call.mutable_service());
    job->is_timer = call.request_id() == 0;  // Each caller gives its request an id.
    if (job->is_timer) done = ending_if_dropped(job, std::move(done));
    job->hold = control.hold;
    job->request = *content;
    job->state = std::move(state);
    job->release = std::move(control.release_key);
    content = detail::enclose<detail::key_envelope>(*content, std::move(job));
  }
  auto attributes = attributes_of(call, control.cancel);
  if (call.wants_version()) {
    done = [receipt = attributes->receipt, inner = std::move(done)](wire::Reply&& reply,
                                                                    key_state next) {
      reply.set_version(receipt->version);
      inner(std::move(reply), std::move(next));
    };
  }
  auto respond = [has_keys = is_keyed(offer), type = codecs.response, request = content->get(),
                  done = std::move(done)](const any_result& response) {
    if (!response) return done(failure(response.error()), {});
    if (!*response) {
      wire::Reply moved = misrouted("the singleton is moving to another node");
      moved.set_not_run(false);  // An earlier attempt may have crashed its worker.
      return done(std::move(moved), {});
    }
    const auto* keyed = detail::envelope_of<keyed_response>(*response);
    if (const error problem = has_keys ? check_keyed_response(keyed, request) : error{})
      return done(failure(problem), {});
    auto outcome = has_keys ? *keyed : keyed_response{*response, {}};
    auto payload = encode(type, outcome.response);
    if (!payload) return done(failure(payload.error()), {});
    wire::Reply reply;
    reply.set_payload(*std::move(payload));
    done(std::move(reply), std::move(outcome.state));
  };
  client->send({.content = *std::move(content),
                .deadline = deadline,
                .id = {call.request_id()},
                .trace = trace_in(call),
                .attributes = std::move(attributes)},
               std::move(respond));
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
