#pragma once

#include <list>
#include <map>
#include <string>

#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

enum class turn_kind : std::uint8_t {
  call,
  timer,  // It gets its payload and its deadline when it begins.
  upkeep  // loads a stored key, refills its outbox and writes what has changed
};

struct waiting_request {
  wire::Call call;
  time_point deadline;
  reply_callback done;
  std::stop_token cancel = {};
  turn_kind kind = turn_kind::call;
  time_point arrival = {};
};

/// A moving average that one slow sample does not raise.
class usual_time {
 public:
  void record(duration sample) noexcept {
    mean_ += (std::min(sample, last_) - mean_) / 4;
    last_ = sample;
  }
  void set(duration mean) noexcept { mean_ = last_ = mean; }
  [[nodiscard]] duration get() const noexcept { return mean_; }

 private:
  duration mean_{0};
  duration last_{0};
};

/// The requests that wait for one key, and which of them to shed. None is shed while the key keeps up.
class key_queue {
 public:
  using iterator = std::list<waiting_request>::iterator;

  void push_back(waiting_request request) { insert(end(), std::move(request)); }
  /// Like `push_back`, but in a queue that stands, the sends of outboxes take turns with the other requests.
  void push_in_turn(waiting_request request);
  void push_front(waiting_request request) { insert(begin(), std::move(request)); }
  [[nodiscard]] waiting_request take(iterator position);

  /// A request has had the key for this time, with its commit.
  void record_turn(duration elapsed) noexcept { turn_time_.record(elapsed); }
  void record_shedding(time_point now) noexcept {
    overloaded_until_ = now + std::chrono::seconds(1);
  }

  /// Whether a request that arrives now would wait too long.
  [[nodiscard]] bool is_too_long_for(const waiting_request& request, time_point now) const;
  /// Whether `push_in_turn` would put it before other requests.
  [[nodiscard]] bool goes_ahead(const waiting_request& request) const {
    return turn_of(request) != requests_.end();
  }
  /// Whether the first request has waited so long that its turn would be wasted.
  [[nodiscard]] bool is_first_too_late(time_point now) const;
  /// The newest request of the caller that has the most, if that has more than `caller` would. Otherwise `end`.
  [[nodiscard]] iterator find_excess(const std::string& caller);
  /// It is false for urgent calls, and for the runtime's own turns.
  [[nodiscard]] static bool may_shed(const waiting_request& request);

  [[nodiscard]] iterator begin() noexcept { return requests_.begin(); }
  [[nodiscard]] iterator end() noexcept { return requests_.end(); }
  [[nodiscard]] const waiting_request& front() const { return requests_.front(); }
  [[nodiscard]] bool empty() const noexcept { return requests_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return requests_.size(); }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] duration turn_time() const noexcept { return turn_time_.get(); }

 private:
  using const_iterator = std::list<waiting_request>::const_iterator;

  void insert(const_iterator position, waiting_request request);
  /// The queue must not be empty.
  [[nodiscard]] duration standing_time(time_point now) const;
  [[nodiscard]] const_iterator turn_of(const waiting_request& request) const;

  std::list<waiting_request> requests_;
  std::map<std::string, std::size_t> by_caller_;  // those that may be shed
  std::size_t bytes_ = 0;
  usual_time turn_time_;
  time_point overloaded_until_;
};

}  // namespace troupe::cluster
