#pragma once

#include <mutex>
#include <unordered_map>

#include "actors/cluster/transport/frame_stream.hpp"
#include "runtime/cluster/calls/pending_call.hpp"
#include "runtime/cluster/transport/link_home.hpp"

namespace troupe::cluster {

/// The calls of this node whose first attempts one link has made. It ends those that succeed. Whatever else happens to one,
/// the cluster's actor takes it over, so the rules for retries, deadlines and cancellations exist once.
///
/// Thread-safe. It has a mutex because callers cannot wait for a message. That is taken before the one of its link.
class link_calls {
 public:
  struct open_call {
    std::shared_ptr<pending_call> call;
    begun_attempt attempt;
    call_slots::slot slot;
    frame_stream::shared_body payload =
        {};  // The call lacks a large one, which it shares with the link.
    std::unique_ptr<std::stop_callback<std::function<void()>>> on_cancel = {};
  };

  link_calls(link& owner, link_home& home) : link_(owner), home_(home) {}

  /// The ids of the actor's own calls are lower.
  [[nodiscard]] static bool is_own_id(std::uint64_t id) noexcept { return id >> 63U != 0; }
  /// To be called before the first call, with a number that no other link of this node has.
  void set_seed(std::uint64_t seed) { last_id_ = 1ULL << 63U | seed >> 2U; }

  /// After false, nothing was sent, and the call is left to the actor.
  [[nodiscard]] bool start(const std::shared_ptr<pending_call>& call, const route& target);
  /// After false, the reply is left to the actor.
  [[nodiscard]] bool receive(wire::Frame& frame, link_work& work);
  [[nodiscard]] std::optional<open_call> take(std::uint64_t id);
  /// Takes those whose deadlines are not later, in their order, and notes the next one in the home.
  [[nodiscard]] std::vector<open_call> take_due(time_point last_deadline);

 private:
  [[nodiscard]] bool send(open_call& open, const route& target);

  link& link_;
  link_home& home_;
  std::mutex lock_;
  std::unordered_map<std::uint64_t, open_call> open_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::cluster
