#pragma once

#include <troupe/caf_node.hpp>

#include "runtime/bridge/node_parts.hpp"
#include "runtime/service/calls/service_client.hpp"

namespace troupe::bridge {

/// The client behind the `actor_ref` of a CAF actor or a group.
class caf_client final : public detail::standalone_client {
 public:
  caf_client(std::shared_ptr<node_parts> parts, destination target,
             const detail::caf_sender& types);

  [[nodiscard]] error post(detail::any_value&& message, const detail::shared_attributes& attributes,
                           detail::send_mode mode) override;
  [[nodiscard]] error watch_key(const std::shared_ptr<detail::service_client>& watcher,
                                const detail::any_value& notice) override;
  void unwatch_key(const std::shared_ptr<detail::service_client>& watcher) override;

  void count_rejection() override {}
  [[nodiscard]] std::shared_ptr<detail::lost_messages> losses() const override {
    return target_.losses;
  }
  [[nodiscard]] std::string_view key_name() const override { return target_.name; }
  [[nodiscard]] detail::service_address address() const override { return {{}, parts_.get()}; }

 private:
  struct open_call;

  [[nodiscard]] std::shared_ptr<caf_client> self() { return {shared_from_this(), this}; }
  [[nodiscard]] error try_send(detail::outgoing_request& request,
                               std::move_only_function<void(detail::any_result)>& done) override;
  void begin_call(const std::shared_ptr<open_call>& call, const caf::message& request,
                  time_point deadline, const std::stop_token& cancel);
  void end_call(const std::shared_ptr<open_call>& call, const result<caf::message>& response) const;
  [[nodiscard]] error begin_send(const detail::any_value& message, bool may_wait);
  void write(const result<caf::actor>& receiver, const caf::message& message,
             const std::shared_ptr<const void>& counted, bool has_waited) const;
  /// Calls the function on the I/O thread, with the actor and while this client exists.
  [[nodiscard]] error with_actor(remote_link::user function);

  const std::shared_ptr<node_parts> parts_;
  const destination target_;
  const detail::caf_sender& types_;
  const counter unsent_;  // until the I/O thread has them
  const counter behind_full_buffer_;
};

}  // namespace troupe::bridge
