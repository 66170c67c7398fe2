#pragma once

#include <troupe/published.hpp>

#include <deque>
#include <thread>

#include "runtime/bridge/basp_system.hpp"

namespace troupe::bridge {

/// Finds a CAF actor, and finds it again after a loss. To be used on the I/O thread, except for `problem` and `join`.
///
///   idle --> searching --found--> connected --the actor or the connection ends--> idle
///                `--failed--> idle, but users get the error for a pause
///
/// A lazy link searches when it is used, and its users wait for that. An eager one searches by itself, with growing pauses,
/// and its users wait only for the first search.
class remote_link {
 public:
  using user = std::function<void(const result<caf::actor>&)>;

  struct rules {
    bool is_eager = false;
    duration pause{0};
    user on_change = {};  // after each loss and each search
  };

  /// `search` calls its argument once, on the I/O thread.
  remote_link(basp_system& basp, std::function<void(user)> search, rules its_rules)
      : basp_(basp), search_(std::move(search)), rules_(std::move(its_rules)) {}
  /// Searches for the actor that is published at the address.
  remote_link(basp_system& basp, const bridge_address& address, rules its_rules);

  /// Begins a search, unless there is one or an actor.
  void search();
  /// Calls the function with the actor, or with the reason why there is none. It may be forgotten after its deadline.
  void use(user function, time_point deadline = time_point::max());
  /// Why there is no actor at the moment, if a search has failed or the actor was lost.
  [[nodiscard]] error problem() const { return *problem_.get(); }

  void close();
  /// After `close`, and on another thread: waits until an attempt to connect has ended.
  void join();

 private:
  void connect(const bridge_address& address, const user& done);
  void change(const result<caf::actor>& found);

  basp_system& basp_;
  const std::function<void(user)> search_;
  const rules rules_;
  caf::actor actor_;
  std::deque<std::pair<time_point, user>> waiting_;
  published<error> problem_{error()};
  time_point next_search_;
  duration pause_ = rules_.pause;
  bool is_searching_ = false;
  bool has_found_ended_actor_ = false;
  bool is_closed_ = false;
  std::jthread connector_;  // DNS and the handshakes block.
};

}  // namespace troupe::bridge
