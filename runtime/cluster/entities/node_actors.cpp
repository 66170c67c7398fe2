#include "runtime/cluster/entities/node_actors.hpp"

#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/cluster/calls/send_run.hpp"
#include "runtime/cluster/entities/cluster_watches.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/key_client.hpp"

namespace troupe::cluster {

void node_actors::call(arriving_call&& arriving, reply_callback done) {
  auto on_actor = [actor = actor_, done = std::move(done)](wire::Reply&& reply) mutable {
    post_to(actor,
            {[done = std::move(done), kept = std::make_shared<wire::Reply>(std::move(reply))](
                 cluster_state&) { done(std::move(*kept)); }});
  };
  std::shared_ptr<const local_service> service = desired_->services.at(arriving.call.service());
  recycled<wire::Call> call(std::make_unique<wire::Call>(std::move(arriving.call)).release());
  call_mailbox(std::move(service), slots_, {std::move(call), arriving.deadline, arriving.cancel},
               std::move(on_actor));
}

void node_actors::run_sends(send_series series, series_callback done) {
  auto on_actor = [actor = actor_, done = std::move(done)](
                      int succeeded, std::optional<wire::Reply> failure) mutable {
    post_to(actor, {[done = std::move(done), succeeded,
                     failure = std::move(failure)](cluster_state&) { done(succeeded, failure); }});
  };
  std::shared_ptr<const local_service> service =
      desired_->services.at(series.sends->call.service());
  run_sends_of(std::move(service), series, std::move(on_actor));
}

wire::Life node_actors::find_life(const std::string& service, const wire::Life& question,
                                  std::uint64_t new_life) {
  wire::Life answer;
  const local_service* const local = desired_->find(service);
  if (local == nullptr || !local->actors()) return answer;
  detail::key_directory& directory = local->actors()->directory();
  const bool may_begin = question.may_begin() && new_life != 0 && local->keys;
  const std::shared_ptr<detail::entity_cell> cell =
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
  std::string named = detail::named_message::prefix_of(detail::down_message::GetTypeName());
  detail::named_message::append_size(bytes.size(), named);
  return named + bytes;
}

}  // namespace troupe::cluster
