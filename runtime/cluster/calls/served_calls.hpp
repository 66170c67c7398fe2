#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>

#include "actors/cluster/calls/incoming_calls.hpp"
#include "runtime/cluster/calls/chunk_window.hpp"

namespace troupe::cluster {

/// Connects each call that a member has sent with the frames that follow it: its cancellation, its chunks and its reply.
///
/// A large reply waits for a link that is full. The newest goes first, so that some arrive in time however long that lasts.
class served_calls {
 public:
  /// Replies of this many times `cluster.message_limit_bytes` may wait. From half of that on, their callers' next calls do.
  static constexpr std::size_t max_waiting_messages = 64;

  using call_key = std::pair<std::string, std::uint64_t>;  // the caller and the id

  served_calls(const cluster_context& context, incoming_calls& incoming,
               outgoing_calls::sender send)
      : context_(context), incoming_(incoming), send_(std::move(send)) {}

  void serve(const std::string& caller, wire::Call&& call);
  void cancel(const std::string& caller, std::uint64_t id);
  void confirm_chunk(const std::string& caller, std::uint64_t id);
  /// Ends the streams of this caller without a reply, which it could take for that of its next attempt.
  void link_down(const std::string& caller);
  /// Also for a call that its link has served, and whose reply it could not send.
  void send_reply(const call_key& key, time_point deadline, wire::Reply&& reply);
  void send_waiting_replies();
  void tick();

  [[nodiscard]] bool is_idle() const noexcept { return streams_.empty() && waiting_.empty(); }

 private:
  struct waiting_reply {
    wire::Frame frame;
    time_point deadline;
  };

  void serve_stream(const call_key& key, time_point deadline, wire::Call&& call);
  void send_failure(const std::string& caller, std::uint64_t id, const error& problem);
  [[nodiscard]] std::size_t max_waiting_bytes() const noexcept {
    return max_waiting_messages * context_.settings.message_limit_bytes;
  }

  const cluster_context& context_;
  incoming_calls& incoming_;
  outgoing_calls::sender send_;
  std::multimap<call_key, std::stop_source> cancellable_;
  std::map<call_key, std::shared_ptr<chunk_window>> streams_;
  std::map<std::string, std::list<waiting_reply>> waiting_;  // by caller; none is empty
  std::size_t waiting_bytes_ = 0;
};

}  // namespace troupe::cluster
