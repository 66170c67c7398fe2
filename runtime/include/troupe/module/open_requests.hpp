#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

namespace troupe {

/// The open requests of one actor: those that it has accepted but not yet answered. Each gets
/// exactly one response, in one of three ways:
/// - `answer` delivers it.
/// - `sweep` answers requests whose deadline has passed.
/// - The destructor answers all others with CAF's `request_receiver_down`. Requests in the mailbox
///   get the same error, because none of them needs to be the one that ended the actor.
///
/// `Promise` is any type with `deliver(T)` and `deliver(caf::error)`. It can also hold the state of
/// its request, see `at`.
template <class Promise>
class open_requests {
 public:
  open_requests() = default;
  open_requests(const open_requests&) = delete;
  open_requests& operator=(const open_requests&) = delete;

  ~open_requests() {
    for (auto& [key, held] : open_) {
      held.promise.deliver(caf::make_error(caf::sec::request_receiver_down));
    }
  }

  /// Adds a request. The table is now responsible for its response. Returns the key, which is never
  /// 0.
  std::uint64_t add(Promise promise, time_point deadline) {
    const auto key = ++last_key_;
    const auto due = by_deadline_.emplace(deadline, key);
    open_.emplace(key, entry{std::move(promise), due});
    return key;
  }

  /// Delivers a response. Returns false if the request was already answered; the late response is
  /// discarded and counted.
  template <class Response>
  bool answer(std::uint64_t key, Response&& response) {
    const auto found = open_.find(key);
    if (found == open_.end()) {
      ++late_answers_;
      return false;
    }
    auto promise = std::move(found->second.promise);
    by_deadline_.erase(found->second.due);
    open_.erase(found);
    promise.deliver(std::forward<Response>(response));
    return true;
  }

  /// Returns the key of the request with the earliest deadline if that deadline is at or before
  /// `now`.
  [[nodiscard]] std::optional<std::uint64_t> first_due(time_point now) const {
    if (by_deadline_.empty() || by_deadline_.begin()->first > now) return std::nullopt;
    return by_deadline_.begin()->second;
  }

  /// Returns the earliest deadline, or `nullopt` if the table is empty.
  [[nodiscard]] std::optional<time_point> next_due() const {
    if (by_deadline_.empty()) return std::nullopt;
    return by_deadline_.begin()->first;
  }

  /// Returns the deadline of a request, or `nullopt` if it was already answered.
  [[nodiscard]] std::optional<time_point> deadline_of(std::uint64_t key) const {
    const auto found = open_.find(key);
    if (found == open_.end()) return std::nullopt;
    return found->second.due->first;
  }

  /// Answers all requests that are due at `now` with `deadline_exceeded`.
  void sweep(time_point now) {
    while (const auto key = first_due(now)) {
      answer(*key, make_error(errc::deadline_exceeded, "no answer before the deadline"));
    }
  }

  /// Returns the promise of an open request. Throws `std::out_of_range` if the request was already
  /// answered.
  [[nodiscard]] Promise& at(std::uint64_t key) { return open_.at(key).promise; }

  [[nodiscard]] bool contains(std::uint64_t key) const { return open_.contains(key); }
  [[nodiscard]] std::size_t size() const noexcept { return open_.size(); }
  [[nodiscard]] bool empty() const noexcept { return open_.empty(); }
  [[nodiscard]] std::uint64_t late_answers() const noexcept { return late_answers_; }

 private:
  using schedule = std::multimap<time_point, std::uint64_t>;

  struct entry {
    Promise promise;
    schedule::iterator due;
  };

  std::unordered_map<std::uint64_t, entry> open_;
  schedule by_deadline_;
  std::uint64_t last_key_ = 0;
  std::uint64_t late_answers_ = 0;
};

}  // namespace troupe
