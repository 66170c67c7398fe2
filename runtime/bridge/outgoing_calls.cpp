#include "runtime/bridge/outgoing_calls.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

namespace troupe::bridge {

error error_of_peer(std::string_view peer, error reason) {
  constexpr std::size_t max_text_bytes = 1024;
  reason.text = concat({peer, ": ", clean_text(reason.text.substr(0, max_text_bytes))});
  return reason;
}

error end_of_actor(const basp_system& basp, const caf::node_id& node, const caf::error& reason) {
  std::string text = basp.connections().reason_of_loss(node);
  if (!text.empty()) return {errc::unavailable, std::move(text)};
  text = "the actor or the connection has ended";
  if (reason && reason != caf::exit_reason::remote_link_unreachable)
    text += concat({" with ", basp.system().render(reason)});
  return {errc::unavailable, std::move(text)};
}

std::uint64_t outgoing_calls::open(std::string peer, time_point deadline,
                                   detail::bridge_callback done) {
  arm(deadline);
  return open_.add({std::move(peer), std::move(done)}, deadline);
}

void outgoing_calls::send(std::uint64_t key, const result<caf::actor>& target,
                          const caf::message& request) {
  if (!target) return fail(key, detail::not_run(target.error()));
  if (!open_.contains(key)) return;
  if (!self_) self_ = basp_.make_address(std::bind_front(&outgoing_calls::receive, this));
  const caf::actor_addr address = open_.at(key).target = target->address();
  const auto [entry, is_new] = by_target_.try_emplace(address.get());
  entry->second.insert(key);
  ++by_node_[address.node()];
  if (!basp_.send(*caf::actor_cast<caf::abstract_actor*>(*target), self_, caf::make_message_id(key),
                  request))
    fail(key, detail::not_run(end_of_actor(basp_, address.node(), {})));
  if (!is_new) return;
  (*target)->attach_functor(
      [this, basp = basp_.shared_from_this(), address](const caf::error& end) {
        basp->post([this, address, end] {
          error reason = end_of_actor(basp_, address.node(), end);
          reason.text += "; the request may have run";
          const auto ended = by_target_.extract(address.get());
          for (const std::uint64_t open : ended.mapped()) fail(open, reason);
        });
      });
}

void outgoing_calls::fail(std::uint64_t key, const error& reason) {
  if (open_.contains(key)) finish(key, error_of_peer(open_.at(key).peer, reason));
}

void outgoing_calls::finish(std::uint64_t key, result<caf::message> response) {
  if (!open_.contains(key)) return;
  const caf::actor_addr& target = open_.at(key).target;
  if (target && --by_node_.at(target.node()) == 0) by_node_.erase(target.node());
  const auto entry = by_target_.find(target.get());
  if (entry != by_target_.end()) entry->second.erase(key);
  open_.answer(key, std::move(response));
}

void outgoing_calls::receive(caf::mailbox_element& response) {
  if (!response.mid.is_response()) return;
  const std::uint64_t key = response.mid.request_id().integer_value();
  caf::message content = response.move_content_to_message();
  if (content.match_elements<caf::error>())
    return fail(key, translated(content.get_as<caf::error>(0)));
  finish(key, std::move(content));
}

void outgoing_calls::arm(time_point due) {
  if (due >= next_sweep_) return;
  next_sweep_ = due;
  basp_.post_after(due - basp_.system().clock().now(), [this, due] {
    if (next_sweep_ != due) return;
    next_sweep_ = time_point::max();
    while (const auto key = open_.first_due(std::max(due, basp_.system().clock().now()))) {
      fail(*key, {errc::deadline_exceeded,
                  "no response before the deadline; a plain node also gives none to a message "
                  "with a type that it has not registered"});
    }
    if (const auto next = open_.next_due()) arm(*next);
  });
}

std::vector<caf::node_id> outgoing_calls::awaited_nodes() const {
  std::vector<caf::node_id> out;
  out.reserve(by_node_.size());
  for (const auto& [node, calls] : by_node_) out.push_back(node);
  return out;
}

void outgoing_calls::close() {
  while (const auto key = open_.first_due(time_point::max()))
    finish(*key, error{errc::stopping, "the bridge is stopping"});
  self_ = nullptr;
}

// The code decides whether the breaker counts a failure. An error of the actor's own category is a
// response of a node that works.
error outgoing_calls::translated(const caf::error& reason) const {
  if (!reason) return {errc::unavailable, "an error without a code"};
  if (reason.category() == errc_category && code_of(reason) <= errc::internal) {
    const error original = to_error(reason);
    return {original.code, original.text, original.retry_after};
  }
  const bool is_of_caf =
      reason.category() == caf::atom("system") || reason.category() == caf::atom("exit");
  const bool has_failed =
      is_of_caf && reason != caf::sec::unexpected_message && reason != caf::sec::invalid_argument;
  return {has_failed ? errc::unavailable : errc::bad_input, basp_.system().render(reason)};
}

}  // namespace troupe::bridge
