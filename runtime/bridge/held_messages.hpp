#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <list>
#include <map>
#include <memory>
#include <string>
#include <tuple>

namespace troupe::bridge {

class held_message : public interface {
 public:
  explicit held_message(std::size_t its_bytes) : bytes(its_bytes) {}

  /// Returns false if its receiver has no room.
  [[nodiscard]] virtual bool try_deliver() = 0;
  /// Whether its delivery shows no progress of its receiver, as when earlier messages have only expired.
  [[nodiscard]] virtual bool is_receiver_stalled() const = 0;
  /// Delivers it into the room that waiting senders leave to others, or else counts it as lost.
  virtual void force() = 0;
  /// Counts it as lost.
  virtual void drop() = 0;

  const std::size_t bytes;
};

/// The messages that wait for room in their receivers, in the order of each path. It decides which connections are not
/// read meanwhile. They are read up to a limit, because what a sender has written is lost if it exits before that was read.
///
///   waiting --no message of its source is taken for `max_wait`--> stuck: a message without room is dropped at once
///      ^--------its receiver moves again, or gets no message for `max_wait`---'
///
/// So a receiver that hangs holds up the others of a connection only once.
///
/// A response that a receiver awaits may be behind its messages. Such a source has four times the limits. At those, a message
/// that is taken is no progress, because the one before it has only timed out.
class held_messages {
 public:
  static constexpr duration max_wait = std::chrono::minutes(1);
  static constexpr std::size_t max_messages = 250'000;  // of one source, like the next
  static constexpr std::size_t max_bytes = 64U << 20U;
  // It cannot be paused, and may have twice as many.
  static constexpr std::uint64_t local_source = 0;

  struct path {
    std::uint64_t source = local_source;  // a connection
    const void* receiver = nullptr;
    std::string key = {};

    [[nodiscard]] bool operator<(const path& other) const {
      return std::tie(source, receiver, key) < std::tie(other.source, other.receiver, other.key);
    }
  };

  /// Whether a new message on this path must be added, and not be delivered.
  [[nodiscard]] bool has(const path& way) const {
    return queues_.contains(way) || stuck_.contains(way);
  }
  [[nodiscard]] bool empty() const noexcept { return queues_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept;

  void add(const path& way, std::unique_ptr<held_message> message, time_point now);
  /// Tries the paths in turn, until a few have had no room.
  void retry(time_point now);
  /// The node waits for a response from this source.
  void note_awaited(std::uint64_t source, time_point now);
  void force_all();

  [[nodiscard]] bool must_pause(std::uint64_t source) const;

 private:
  using queue = std::list<std::unique_ptr<held_message>>;

  struct amount {
    std::size_t messages = 0;
    std::size_t bytes = 0;
    time_point last_progress = {};
    time_point awaited_until = {};
    bool is_awaited = false;

    /// Whether it has this many quarters of the limits.
    [[nodiscard]] bool has_quarters(std::size_t quarters) const noexcept {
      return 4 * messages >= quarters * max_messages || 4 * bytes >= quarters * max_bytes;
    }
    [[nodiscard]] bool is_full() const noexcept { return has_quarters(is_awaited ? 16 : 4); }
    [[nodiscard]] bool hides_response() const noexcept { return is_awaited && has_quarters(15); }
  };

  /// Returns whether the queue is empty then.
  [[nodiscard]] bool deliver(std::uint64_t source, queue& waiting, time_point now);
  void drop_all(std::uint64_t source, time_point now);
  [[nodiscard]] amount amount_of(std::uint64_t source) const;

  std::map<path, queue> queues_;
  std::map<std::uint64_t, amount> amounts_;  // by source, if above 0
  std::map<path, time_point> stuck_;         // with the time of their last message
  path next_;                                // where `retry` goes on
};

}  // namespace troupe::bridge
