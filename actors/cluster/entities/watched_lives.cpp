#include "actors/cluster/entities/watched_lives.hpp"

#include <algorithm>

namespace troupe::cluster {

wire::Life watched_lives::answer(const std::string& service, const wire::Life& question) {
  wire::Life out;
  if (question.has_open_sends()) {
    out.set_sends_have_ended(
        question.open_sends().node_id() != parts_.members.self().record.node_id() ||
        !parts_.context.services.actors()->has_open_sends(question.open_sends()));
    return out;
  }
  if (const auto ended = recent_ends_.find(question.life()); ended != recent_ends_.end())
    return ended->second;
  const bool is_first = question.life() == 0;
  memory_keys* const keys = incoming_.keys_in_memory(service);
  if (keys != nullptr && !keys->is_settled(question.key(), is_first)) {
    out.set_is_unknown(true);
    return out;
  }
  out = parts_.context.services.actors()->find_life(service, question,
                                                    is_first ? parts_.context.random() | 1U : 0);
  if (!is_first && out.life() != question.life()) out.set_is_alive(false);
  if (!out.is_alive()) add_open_sends(out);
  return out;
}

void watched_lives::add_open_sends(wire::Life& ended) const {
  const std::uint64_t round = parts_.context.services.actors()->end_round_of_sends();
  if (round == 0) return;
  ended.mutable_open_sends()->set_node_id(parts_.members.self().record.node_id());
  ended.mutable_open_sends()->set_round(round);
}

// The caller of a lone question waits for a key that moves, like that of any call.
wire::Reply watched_lives::check(const wire::Call& call) {
  if (parts_.context.services.actors() == nullptr || call.order().lives_size() > max_lives_in_order)
    return rejected({errc::bad_input, "this member cannot check these lives"});
  wire::Reply reply;
  for (const wire::Life& question : call.order().lives())
    *reply.add_lives() = answer(call.service(), question);
  if (reply.lives_size() == 1 && reply.lives(0).is_unknown())
    return misrouted("the key is on its way to another node");
  return reply;
}

void watched_lives::remember(const wire::Life& ended) {
  constexpr std::size_t max_recent_ends = 32'768;
  if (ended.life() == 0 || !ended.has_end()) return;
  const auto [kept, is_new] = recent_ends_.try_emplace(ended.life());
  if (!is_new) return;
  *kept->second.mutable_end() = ended.end();
  if (ended.has_open_sends()) *kept->second.mutable_open_sends() = ended.open_sends();
  recent_lives_.push_back(ended.life());
  if (recent_lives_.size() <= max_recent_ends) return;
  recent_ends_.erase(recent_lives_.front());
  recent_lives_.pop_front();
}

// A member that misses it asks again after the loss of its link, or within a minute.
void watched_lives::announce_end(const std::string& service, wire::Life ended) {
  add_open_sends(ended);
  remember(ended);
  wire::Frame frame;
  frame.mutable_ends()->set_service(service);
  *frame.mutable_ends()->add_lives() = std::move(ended);
  for (const auto& [name, peer] : parts_.members.table().all()) {
    if (peer.is_self || peer.link) static_cast<void>(send_(name, frame));
  }
}

}  // namespace troupe::cluster
