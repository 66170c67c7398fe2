#include "runtime/cluster/local_service.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <atomic>

namespace troupe::cluster {
namespace {

using detail::any_result;
using detail::any_value;

struct keyed_request {
  std::string key;
  any_value request;
  key_state state;
  // Only the first attempt may use the worker, because one that has crashed may have changed it.
  mutable std::atomic<bool> is_worker_taken = false;
};

struct keyed_response {
  any_value response;
  key_state state;
  any_value request = {};  // that it responds to
};

/// Interceptors see the program's own request and response. What the cluster adds to them travels in
/// the deleter of their pointer.
template <class Envelope>
struct envelope_holder {
  std::shared_ptr<const Envelope> envelope;
  void operator()(const void* /*content*/) const noexcept {}
};

template <class Envelope>
any_value enclose(const any_value& content, std::shared_ptr<const Envelope> envelope) {
  return {content.get(), envelope_holder<Envelope>{std::move(envelope)}};
}

/// Returns null for a value that an interceptor has made.
template <class Envelope>
const Envelope* envelope_of(const any_value& content) {
  const auto* holder = std::get_deleter<envelope_holder<Envelope>>(content);
  return holder == nullptr ? nullptr : holder->envelope.get();
}

detail::shared_attributes attributes_of(const wire::Call& call) {
  call_attributes out{.caller = call.caller(), .routing_key = call.routing_key()};
  if (call.priority() == wire::Call::BACKGROUND) out.priority = call_priority::background;
  if (call.priority() == wire::Call::URGENT) out.priority = call_priority::urgent;
  return out == call_attributes{} ? nullptr
                                  : std::make_shared<const call_attributes>(std::move(out));
}

class key_runner final : public detail::any_worker {
 public:
  explicit key_runner(detail::keyed_factory make) : make_(std::move(make)) {}

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response&) override {
    const auto& job = *envelope_of<keyed_request>(content);
    auto worker = std::static_pointer_cast<detail::any_keyed_worker>(job.state.worker);
    if (job.is_worker_taken.exchange(true) || !worker) {
      worker = make_(job.key);
      if (job.state.bytes) worker->restore(*job.state.bytes);
    }
    auto response = worker->handle(job.request, context);
    if (!response) return response;
    return enclose(*response, std::make_shared<const keyed_response>(keyed_response{
                                  *response, {worker->save(), worker}, job.request}));
  }

 private:
  detail::keyed_factory make_;
};

/// A null request only makes it look at the lease. Without the lease, its response is null.
class singleton_runner final : public detail::any_worker {
 public:
  singleton_runner(detail::singleton_factory make, std::shared_ptr<lease_slot> slot)
      : make_(std::move(make)), slot_(std::move(slot)) {
    apply_lease();
  }

  [[nodiscard]] std::optional<any_result> handle(const any_value& request, call_context& context,
                                                 const make_late_response& later) override {
    apply_lease();
    if (!request || !worker_) return any_value();
    return worker_->handle(request, context, later);
  }

 private:
  void apply_lease() {
    if (lease_ && !lease_->has_ended()) return;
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
  return error{errc::bad_input, concat({"to_proto threw: ", text_of(std::current_exception())})};
}

any_result decode(const detail::codec& type, const std::string& bytes) try {
  if (auto value = type.decode(bytes)) return value;
  return error{errc::bad_input, concat({"the message is no valid ", type.message_name})};
} catch (...) {
  return error{errc::bad_input, concat({"from_proto threw: ", text_of(std::current_exception())})};
}

void local_service::execute(wire::Call call, time_point deadline, key_state state,
                            local_services::callback done) const {
  if (!client) return done(failure({errc::bad_input, "a periodic task cannot be called"}), {});
  auto content = decode(codecs.request, call.payload());
  if (!content) return done(failure(content.error()), {});
  if (is_keyed(offer)) {
    auto job = std::make_shared<keyed_request>();
    job->key = std::move(*call.mutable_key());
    job->request = *content;
    job->state = std::move(state);
    content = enclose<keyed_request>(*content, std::move(job));
  }
  const auto respond = [has_keys = is_keyed(offer), type = codecs.response,
                        request = content->get(),
                        done = std::move(done)](const any_result& response) {
    if (!response) return done(failure(response.error()), {});
    if (!*response) return done(misrouted("the singleton is moving to another node"), {});
    const auto* keyed = envelope_of<keyed_response>(*response);
    if (has_keys && (keyed == nullptr || keyed->request.get() != request)) {
      return done(failure({errc::crashed, "an interceptor cannot respond for a keyed service"}),
                  {});
    }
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
                .trace = {call.trace_high(), call.trace_low()},
                .attributes = attributes_of(call)},
               respond);
}

void local_service::set_lease(std::uint64_t fencing, time_point valid_until) const {
  if (!lease || !lease->set(fencing, valid_until) || !client) return;
  // If this request fails, the next one or the restart of the worker has the same effect.
  detail::outgoing_request notice{.content = {}, .deadline = client->now() + std::chrono::hours(1)};
  // With them it is accepted while the node stops.
  client->host().assign_ids(notice.id, notice.trace);
  client->send(std::move(notice), [](const any_result&) {});
}

std::unique_ptr<detail::any_worker> make_key_runner(detail::keyed_factory make) {
  return std::make_unique<key_runner>(std::move(make));
}

std::unique_ptr<detail::any_worker> make_singleton_runner(detail::singleton_factory make,
                                                          std::shared_ptr<lease_slot> slot) {
  return std::make_unique<singleton_runner>(std::move(make), std::move(slot));
}

}  // namespace troupe::cluster
