#pragma once

#include <unordered_map>

#include "runtime/bridge/inbox.hpp"
#include "runtime/bridge/send_window.hpp"
#include "runtime/service/calls/lost_messages.hpp"

namespace troupe::bridge {

/// Passes the messages of CAF actors to an actor of Troupe. It keeps their senders, because the response may come after
/// the actor system has ended. To be used on the I/O thread, except for `make`.
class publication : public std::enable_shared_from_this<publication> {
 public:
  struct rules {
    duration deadline{0};  // of requests
    bool responds_to_sends =
        false;  // The sender of a message that is no request gets the value, as in CAF.
    bool paces_sends =
        false;  // with a `send_window`. Its owner must drain the inbox before the service stops.
  };

  /// Throws std::invalid_argument if a type is not registered.
  [[nodiscard]] static std::shared_ptr<publication> make(std::shared_ptr<basp_system> basp,
                                                         inbox& waiting, detail::caf_target target,
                                                         const rules& its_rules);
  publication(std::shared_ptr<basp_system> basp, inbox& waiting, detail::caf_target target,
              const rules& its_rules);

  /// It does not change before `end` or `close`.
  [[nodiscard]] const caf::strong_actor_ptr& address() const noexcept { return address_; }

  /// The address ends behind the responses to the open requests.
  void end(caf::error reason);
  /// The open requests get `stopping`.
  void close();

 private:
  struct sender {
    caf::strong_actor_ptr handle;
    caf::message_id id;
    std::vector<caf::strong_actor_ptr> stages;  // of a composition of actors
    std::string key = {};                       // of the receiver of a send
  };
  struct message {
    std::shared_ptr<detail::service_client> receiver;
    detail::any_value content;
    time_point deadline;            // of a request
    std::optional<sender> waiting;  // for its response
  };
  class waiting_message;

  void receive(caf::mailbox_element& element);
  [[nodiscard]] result<message> read(caf::mailbox_element& element) const;
  /// Returns false if there is no room for it.
  [[nodiscard]] bool deliver(message& next, detail::send_mode mode);
  [[nodiscard]] bool has_room_for_send(detail::service_client& receiver);
  [[nodiscard]] bool send_as_call(message& next, bool may_wait);
  void call(const message& next, detail::outgoing_request request);
  void finish(std::uint64_t key, const result<caf::message>& response);
  void respond(sender waiting, const result<caf::message>& response) const;
  void count_loss(const error& reason) const;  // on any thread
  void end_if_idle();

  const std::shared_ptr<basp_system> basp_;
  inbox& inbox_;
  const detail::caf_target target_;
  const rules rules_;
  const std::shared_ptr<detail::lost_messages> losses_;  // null if the target takes no sends
  caf::strong_actor_ptr address_;
  std::unordered_map<std::uint64_t, sender> open_;
  std::uint64_t last_key_ = 0;
  std::map<std::string, std::size_t, std::less<>> open_sends_;  // among them, by their keys
  std::uint64_t waiting_send_ =
      0;  // It is being sent, and goes on waiting if it is rejected at once.
  std::optional<send_window> window_;  // for a service of this node that has no keys
  std::optional<caf::error> end_reason_;
  bool is_stalled_ = false;  // The last send to that service has expired.
  bool is_closed_ = false;
};

}  // namespace troupe::bridge
