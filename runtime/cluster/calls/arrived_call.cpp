#include "runtime/cluster/calls/arrived_call.hpp"

#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/entities/clustered_keys.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::cluster {
namespace {

/// A call on its way through a mailbox, and the envelope of its content.
class arrived_call final : public detail::remote_request,
                           public std::enable_shared_from_this<arrived_call> {
 public:
  arrived_call(std::shared_ptr<const local_service> service,
               std::shared_ptr<const call_slots> slots, call_for_mailbox&& arriving,
               reply_callback done)
      : service_(std::move(service)),
        slots_(std::move(slots)),
        arrived_(std::move(arriving)),
        done_(std::move(done)) {}

  [[nodiscard]] const wire::Call& call() const noexcept {
    return arrived_.stored ? arrived_.stored->arrived->call : *arrived_.call;
  }

  void begin() {
    detail::any_result content = service_->decode_request(call().payload());
    if (!content) return finish(reply_to_unreadable(content.error()));
    content_ = *std::move(content);
    attributes_ = attributes_of(call(), arrived_.cancel);
    detail::outgoing_request request{.content = {},
                                     .deadline = arrived_.deadline,
                                     .id = {call().request_id()},
                                     .trace = trace_in(call()),
                                     .attributes = attributes_,
                                     .origin = origin_in(call())};
    // A notice has no ids yet.
    if (!request.id) service_->client->host().assign_ids(request.id, request.trace);
    error problem = attributes_ ? detail::check_attributes(attributes_) : error();
    const auto cell = arrived_.stored
                          ? arrived_.stored->cell
                          : service_->actors()->directory().find_or_add(std::string(call().key()));
    const bool is_notice = call().needs_state() && !arrived_.stored;
    const detail::delivery outcome = problem ? detail::delivery::rejected
                                             : (is_notice ? post_notice(*cell, request, problem)
                                                          : submit(*cell, request, problem));
    if (outcome == detail::delivery::left_to_cluster) finish(misrouted(moving_key().text));
    if (outcome == detail::delivery::rejected) end(detail::not_run(std::move(problem)));
  }

  // The next send of its node waits for the reply.
  void on_release() const override {
    if (arrived_.stored) arrived_.stored->note_release();
    if (call().one_way()) finish({});
  }
  [[nodiscard]] const detail::key_committer* committer() const override {
    return arrived_.stored ? arrived_.stored->committer.get() : nullptr;
  }
  [[nodiscard]] bool needs_state() const override { return call().needs_state(); }
  void take_turn(key_state* changed) const override {
    arrived_.stored->turn = changed != nullptr ? std::move(*changed) : key_state();
  }
  [[nodiscard]] bool may_wait_behind(std::size_t calls) const override {
    return slots_->is_fair(calls, calls * call().payload().size());
  }
  [[nodiscard]] bool is_from_outbox() const override { return !call().identity().outbox().empty(); }
  [[nodiscard]] error take_response(const detail::any_value& response) const override {
    recycled<wire::Reply> reply = make_recycled<wire::Reply>(SIZE_MAX);
    if (!call().one_way()) {
      if (error problem =
              append_encoded(service_->codecs.response, response.get(), *reply->mutable_payload()))
        return problem;
    }
    reply.get_deleter().bytes = reply->payload().size();
    success_ = std::move(reply);
    return {};
  }

 private:
  detail::delivery submit(detail::entity_cell& cell, detail::outgoing_request& request,
                          error& problem) {
    request.content = detail::enclose<detail::remote_request>(content_, shared_from_this());
    detail::key_callback respond = std::bind_front(&arrived_call::end, shared_from_this());
    const detail::delivery outcome = cell.keys().requests().call(cell, request, respond, problem);
    if (outcome == detail::delivery::accepted && call().has_awaited_by() && service_->all_keys)
      service_->keys_in_cluster->report_wait(cell, call().awaited_by());
    return outcome;
  }

  // Its mailbox keeps its order, and counts its failure.
  detail::delivery post_notice(detail::entity_cell& cell, const detail::outgoing_request& request,
                               error& problem) {
    detail::owned_message message =
        detail::make_message(detail::message_kind::notice, {request.id, request.trace}, attributes_,
                             &content_, detail::shared_content);
    const detail::delivery outcome = cell.keys().turns().accept(cell, message, false, problem);
    if (outcome == detail::delivery::accepted) finish({});
    return outcome;
  }

  [[nodiscard]] bool holds_stored_key() const { return arrived_.stored && arrived_.stored->turn; }

  void end(const detail::any_result& response) {
    error problem = response ? error() : response.error();
    if (!problem && !success_) problem = take_response(*response);
    if (has_ended_) {
      if (problem) service_->client->losses()->count(problem);
      return;
    }
    if (problem && service_->all_keys && !holds_stored_key() && has_lost_receiver(problem))
      return finish(misrouted(std::move(problem.text)));
    const auto reply = problem ? make_recycled<wire::Reply>(SIZE_MAX) : std::move(success_);
    if (problem) *reply = failure(problem);
    if (attributes_ && attributes_->receipt) reply->set_version(attributes_->receipt->version);
    finish(std::move(*reply));
  }

  void finish(wire::Reply&& reply) const {
    if (has_ended_.exchange(true)) return;
    if (arrived_.stored) return arrived_.stored->finish(std::move(reply));
    std::exchange(done_, {})(std::move(reply));
  }

  const std::shared_ptr<const local_service> service_;
  const std::shared_ptr<const call_slots> slots_;
  const call_for_mailbox arrived_;
  detail::any_value content_;
  detail::shared_attributes attributes_;
  mutable reply_callback done_;
  mutable recycled<wire::Reply> success_;
  mutable std::atomic<bool> has_ended_ = false;
};

}  // namespace

// To decode the request is code of the program.
void call_mailbox(std::shared_ptr<const local_service> service,
                  std::shared_ptr<const call_slots> slots, call_for_mailbox&& arriving,
                  reply_callback done) {
  ordered_jobs& arrivals = *service->arrivals;
  arrivals.run([arrived = std::make_shared<arrived_call>(std::move(service), std::move(slots),
                                                         std::move(arriving), std::move(done))] {
    arrived->begin();
  });
}

void begin_stored_call(std::shared_ptr<const local_service> service,
                       std::shared_ptr<const call_slots> slots, std::shared_ptr<stored_call> call) {
  const arriving_call& arrived = *call->arrived;
  std::make_shared<arrived_call>(
      std::move(service), std::move(slots),
      call_for_mailbox{nullptr, arrived.deadline, arrived.cancel, std::move(call)}, nullptr)
      ->begin();
}

const wire::KeyHold* remote_waiter_of(const detail::keyed_request& request) {
  const auto* const arrived = dynamic_cast<const arrived_call*>(
      detail::envelope_of<detail::remote_request>(request.request));
  return arrived != nullptr && arrived->call().has_awaited_by() ? &arrived->call().awaited_by()
                                                                : nullptr;
}

}  // namespace troupe::cluster
