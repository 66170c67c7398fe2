#pragma once

#include <map>
#include <memory>
#include <string>

#include "actors/cluster/incoming_calls.hpp"
#include "runtime/cluster/chunk_window.hpp"

namespace troupe::cluster {

/// Connects each call that a member has sent with the frames that follow it: its cancellation, its chunks and its reply.
class served_calls {
 public:
  served_calls(const cluster_context& context, incoming_calls& incoming,
               outgoing_calls::sender send)
      : context_(context), incoming_(incoming), send_(std::move(send)) {}

  void serve(const std::string& caller, wire::Call&& call);
  void cancel(const std::string& caller, std::uint64_t id);
  void confirm_chunk(const std::string& caller, std::uint64_t id);
  /// Ends the streams of this caller without a reply, which it could take for that of its next attempt.
  void link_down(const std::string& caller);
  void tick();

  [[nodiscard]] bool has_streams() const noexcept { return !streams_.empty(); }

 private:
  using call_key = std::pair<std::string, std::uint64_t>;  // the caller and the id

  void serve_stream(const call_key& key, wire::Call&& call);
  void send_reply(const call_key& key, wire::Reply&& reply);

  const cluster_context& context_;
  incoming_calls& incoming_;
  outgoing_calls::sender send_;
  std::multimap<call_key, std::stop_source> cancellable_;
  std::map<call_key, std::shared_ptr<chunk_window>> streams_;
};

}  // namespace troupe::cluster
