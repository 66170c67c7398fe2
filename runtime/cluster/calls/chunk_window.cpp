#include "runtime/cluster/calls/chunk_window.hpp"

#include <numeric>
#include <utility>

namespace troupe::cluster {

void chunk_window::write(wire::Chunk chunk, std::function<void()> taken) {
  if (cancel_.stop_requested()) return;
  waiting_.push_back({std::move(chunk), std::move(taken)});
  send_waiting();
}

void chunk_window::confirm() {
  if (!untaken_sizes_.empty()) untaken_sizes_.pop_front();
  send_waiting();
}

void chunk_window::finish(wire::Reply&& reply) {
  if (cancel_.stop_requested()) return;
  if (error_in(reply).code == errc::cancelled) waiting_.clear();  // The reader stalls.
  reply_ = std::move(reply);
  send_waiting();
}

void chunk_window::abandon() {
  cancel_.request_stop();
  waiting_.clear();
}

bool chunk_window::has_room() const {
  return untaken_sizes_.size() < max_untaken_chunks &&
         std::reduce(untaken_sizes_.begin(), untaken_sizes_.end()) < max_untaken_bytes;
}

void chunk_window::send_waiting() {
  while (!waiting_.empty() && has_room()) {
    waiting_chunk next = std::move(waiting_.front());
    waiting_.pop_front();
    untaken_sizes_.push_back(next.chunk.payload().size());
    if (const error problem = deps_.send(std::move(next.chunk))) {
      abandon();
      return send_reply(failure(problem));
    }
    next.taken();
  }
  if (!waiting_.empty()) return;
  if (auto last = std::exchange(reply_, std::nullopt)) send_reply(*std::move(last));
}

void chunk_window::send_reply(wire::Reply&& reply) {
  reply.set_follows_chunks(true);
  deps_.respond(std::move(reply));
}

}  // namespace troupe::cluster
