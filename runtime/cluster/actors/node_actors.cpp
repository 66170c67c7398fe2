#include "runtime/cluster/actors/node_actors.hpp"

#include "runtime/cluster/actors/cluster_watches.hpp"
#include "runtime/cluster/actors/send_run.hpp"
#include "runtime/cluster/hop_spans.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/key_client.hpp"

namespace troupe::cluster {
namespace {

/// A call from another node on its way through a mailbox, and the envelope of its content.
class arrived_call final : public detail::remote_request,
                           public std::enable_shared_from_this<arrived_call> {
 public:
  arrived_call(std::shared_ptr<const local_service> service, caf::actor_addr actor,
               arriving_call&& arriving, local_actors::call_callback done)
      : service_(std::move(service)),
        actor_(std::move(actor)),
        ending_(std::make_shared<ending>(std::move(arriving), std::move(done))) {}

  void begin() {
    const auto& [call, deadline, cancel, queued, needs_queue] = ending_->arrived;
    if (needs_queue || (queued && *queued > 0)) return finish(std::nullopt);
    detail::any_result content = decode(service_->codecs.request, call.payload());
    if (!content) return finish(rejected(content.error()));
    content_ = *std::move(content);
    attributes_ = attributes_of(call, cancel);
    detail::outgoing_request request{
        .content = detail::enclose<detail::remote_request>(content_, shared_from_this()),
        .deadline = deadline,
        .id = {call.request_id()},
        .trace = trace_in(call),
        .attributes = attributes_,
        .origin = origin_in(call)};
    detail::key_callback respond = std::bind_front(&arrived_call::end, shared_from_this());
    // A notice has no ids yet.
    error problem = detail::prepare_message(service_->client->host(), request.id, request.trace,
                                            request.attributes);
    const std::optional<error> outcome =
        problem ? std::move(problem) : service_->actors()->call(call.key(), request, respond);
    if (!outcome) return finish(std::nullopt);
    if (*outcome) end(detail::not_run(*outcome));
  }

  [[nodiscard]] error take_response(const detail::any_value& response) const override {
    result<std::string> encoded = cluster::encode(service_->codecs.response, response);
    if (!encoded) return encoded.error();
    payload_ = *std::move(encoded);
    return {};
  }

 private:
  /// What returns to the actor. It has nothing of the program.
  struct ending {
    ending(arriving_call&& its_call, local_actors::call_callback&& its_done)
        : arrived(std::move(its_call)), done(std::move(its_done)) {}

    arriving_call arrived;
    local_actors::call_callback done;
    std::optional<wire::Reply> reply;
  };

  void end(const detail::any_result& response) {
    error problem = response ? error() : response.error();
    if (!problem && !payload_) problem = take_response(*response);
    if (problem && service_->keys && has_lost_receiver(problem)) return finish(std::nullopt);
    wire::Reply reply = problem ? failure(problem) : wire::Reply();
    if (!problem && payload_) reply.set_payload(*std::move(payload_));
    if (attributes_ && attributes_->receipt) reply.set_version(attributes_->receipt->version);
    finish(std::move(reply));
  }

  void finish(std::optional<wire::Reply> reply) {
    if (!reply && ending_->arrived.queued) ++*ending_->arrived.queued;
    ending_->reply = std::move(reply);
    post_to(actor_, {[ended = std::move(ending_)](cluster_state&) {
              ended->done(std::move(ended->reply), std::move(ended->arrived.call));
            }});
  }

  const std::shared_ptr<const local_service> service_;
  const caf::actor_addr actor_;
  std::shared_ptr<ending> ending_;
  detail::any_value content_;
  detail::shared_attributes attributes_;
  mutable std::optional<std::string> payload_;
};

}  // namespace

// To decode the request is code of the program.
void node_actors::call(arriving_call&& arriving, call_callback done) {
  const std::shared_ptr<const local_service>& service =
      desired_->services.at(arriving.call.service());
  service->arrivals->run(
      [arrived = std::make_shared<arrived_call>(service, actor_, std::move(arriving),
                                                std::move(done))] { arrived->begin(); });
}

void node_actors::run_sends(send_series series, series_callback done) {
  auto on_actor = [actor = actor_, done = std::move(done)](
                      int succeeded, std::optional<wire::Reply> failure) mutable {
    post_to(actor, {[done = std::move(done), succeeded,
                     failure = std::move(failure)](cluster_state&) { done(succeeded, failure); }});
  };
  std::shared_ptr<const local_service> service =
      desired_->services.at(series.sends->call.service());
  run_sends_of(std::move(service), std::move(series), std::move(on_actor));
}

wire::Life node_actors::find_life(const std::string& service, const wire::Life& question,
                                  std::uint64_t new_life) {
  wire::Life answer;
  const local_service* const local = desired_->find(service);
  if (local == nullptr || !local->actors()) return answer;
  detail::key_directory& directory = local->actors()->directory();
  const bool may_begin = question.may_begin() && new_life != 0 && local->keys;
  const std::shared_ptr<detail::key_cell> cell =
      may_begin ? directory.find_or_add(std::string(question.key()))
                : directory.find(question.key());
  if (!cell) return answer;
  const std::lock_guard hold(cell->lock);
  if (cell->is_closed && !cell->exists()) {
    if (cell->life->end.reason != end_reason::absent) set_end(answer, cell->life->end);
    return answer;
  }
  if (!cell->exists() && !may_begin) return answer;
  answer.set_life(mark_life(hub_, *cell, new_life));
  answer.set_is_alive(true);
  return answer;
}

void node_actors::set_life(const std::string& service, const std::string& key, std::uint64_t life) {
  const local_service* const local = desired_->find(service);
  const std::shared_ptr<detail::key_cell> cell =
      local != nullptr && local->keys ? local->keys->directory().find(key) : nullptr;
  if (!cell) return;
  const std::lock_guard hold(cell->lock);
  if (cell->exists() && mark_life(hub_, *cell, life) != life)
    detail::key_watches::mark_of(*cell)->life = life;
}

void node_actors::end_spawned() {
  for (const auto& [name, service] : desired_->services) {
    if (!service->spawned) continue;
    detail::run_off_links([actors = service->spawned] {
      actors->clear(caused_by(failure_cause::ended_actor,
                              {errc::unavailable, "the actor has ended (node_gone)"}),
                    [](const std::function<void()>& rest) { rest(); });
    });
  }
}

std::string node_actors::encode(const actor_down& down, bool names_its_type) const {
  std::string bytes = down.to_proto().SerializeAsString();
  if (!names_its_type) return bytes;
  return detail::named_message{detail::down_message::GetTypeName(), std::move(bytes)}
      .SerializeAsString();
}

}  // namespace troupe::cluster
