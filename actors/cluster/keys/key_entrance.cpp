#include "actors/cluster/keys/key_entrance.hpp"

namespace troupe::cluster {

void key_entrance::submit(arriving_call&& arriving, reply_callback done) {
  entry& key = *open_.try_emplace(arriving.call.key()).first;
  if (!key.second) key.second = std::make_shared<open_calls>();
  open_calls& open = *key.second;
  if (open.in_mailbox == 0 && (arriving.needs_queue || open.queued > 0)) {
    ++open.queued;
    return enqueue(key, std::move(arriving), std::move(done));
  }
  ++open.in_mailbox;
  arriving.queued = {key.second, &open.queued};
  auto finish = [this, &key, deadline = arriving.deadline, cancel = arriving.cancel,
                 done = std::move(done)](std::optional<wire::Reply> reply,
                                         wire::Call&& left) mutable {
    --key.second->in_mailbox;
    if (!reply) return enqueue(key, {std::move(left), deadline, cancel}, std::move(done));
    forget_if_idle(key);
    done(*std::move(reply));
  };
  context_.services.actors()->call(std::move(arriving), std::move(finish));
}

void key_entrance::enqueue(entry& key, arriving_call&& arriving, reply_callback done) {
  keys_.submit(std::move(arriving.call), arriving.deadline, std::move(arriving.cancel),
               [this, &key, done = std::move(done)](wire::Reply&& reply) {
                 --key.second->queued;
                 forget_if_idle(key);
                 done(std::move(reply));
               });
}

void key_entrance::forget_if_idle(const entry& key) {
  if (key.second->in_mailbox == 0 && key.second->queued == 0) open_.erase(open_.find(key.first));
}

queued_calls key_entrance::queued_at(const std::string& key) const {
  const auto found = open_.find(key);
  return found == open_.end() ? nullptr : queued_calls(found->second, &found->second->queued);
}

}  // namespace troupe::cluster
