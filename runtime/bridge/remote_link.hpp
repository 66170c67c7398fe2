#pragma once

#include <troupe/module/open_requests.hpp>

#include <thread>
#include <vector>

#include "runtime/bridge/basp_system.hpp"

namespace troupe::bridge {

/// Sends requests to the actor that a plain node publishes. To be used on the I/O thread.
///
///   idle --call--> connecting --found--> connected --the actor or the connection ends--> idle
///                      `--failed--> idle, but calls are rejected for a pause
///
/// CAF does not respond to requests whose connection has ended, so the link does. The service in front of
/// it watches their deadlines; the link forgets expired ones at the next call.
class remote_link {
 public:
  remote_link(basp_system& basp, bridge_address address, duration pause)
      : basp_(basp), address_(std::move(address)), pause_(pause) {}

  void call(caf::message request, time_point deadline, detail::bridge_callback done);
  void close();
  /// After `close`, and on another thread: waits until an attempt to connect has ended.
  void join();

 private:
  struct open_call {
    detail::bridge_callback done;

    void deliver(result<caf::message> response) const { done(std::move(response)); }
    void deliver(const caf::error& reason) const { done(to_error(reason)); }
  };

  void connect();
  void connected(const result<caf::actor>& found);
  void send(std::uint64_t key, caf::message request);
  void receive(caf::mailbox_element& response);
  void disconnect(const error& reason);
  [[nodiscard]] error described(errc code, std::string_view text) const;
  [[nodiscard]] error translated(const caf::error& reason) const;

  basp_system& basp_;
  const bridge_address address_;
  const duration pause_;
  open_requests<open_call> open_;  // Their keys are the ids of the messages.
  std::vector<std::pair<std::uint64_t, caf::message>> unsent_;
  caf::strong_actor_ptr self_;  // one for all requests, because BASP never forgets a sender
  caf::actor peer_;
  bool is_connecting_ = false;
  error last_failure_;
  time_point next_attempt_;
  std::jthread connector_;  // DNS and the handshakes block.
};

}  // namespace troupe::bridge
