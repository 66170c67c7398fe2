#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace troupe::bridge {

class held_message : public interface {
 public:
  held_message(std::string its_key, std::size_t its_bytes)
      : key(std::move(its_key)), bytes(its_bytes) {}

  /// Returns false if its receiver has no room.
  [[nodiscard]] virtual bool try_deliver() = 0;
  /// Delivers it into the room that waiting senders leave to others, or else counts it as lost.
  virtual void force() = 0;
  /// Counts it as lost.
  virtual void drop() = 0;

  const std::string key;  // of a keyed receiver
  const std::size_t bytes;
};

/// The messages that wait for room in their receivers, in the order of each source and receiver. It decides which
/// connections are not read meanwhile.
///
///   waiting --no message is taken for `max_wait`--> stuck: a message without room is dropped at once
///      ^------the key that had no room takes one, or gets none for `max_wait`----'
///
/// So a receiver that hangs holds up the others of a connection only once.
class held_messages {
 public:
  static constexpr duration max_wait = std::chrono::minutes(1);
  static constexpr std::size_t max_messages = 250'000;  // of one source, like the next
  static constexpr std::size_t max_bytes = 256U << 20U;
  static constexpr std::uint64_t local_source = 0;  // It cannot be paused.

  struct path {
    std::uint64_t source = local_source;  // a connection
    const void* receiver = nullptr;

    friend auto operator<=>(const path&, const path&) = default;
  };

  /// Whether a new message on this path must be added, and not be delivered.
  [[nodiscard]] bool has(const path& way) const { return queues_.contains(way); }
  [[nodiscard]] bool empty() const noexcept { return queues_.empty(); }

  void add(const path& way, std::unique_ptr<held_message> message, time_point now);
  void retry(time_point now);
  void force_all();

  /// A response may be behind the messages that wait, and their receiver may need it to go on. So while the node
  /// `awaits_responses`, a connection is read up to the limits.
  [[nodiscard]] bool must_pause(std::uint64_t source, bool awaits_responses) const;

 private:
  struct queue {
    std::deque<std::unique_ptr<held_message>> messages;
    time_point since;  // when it last moved, or when the key that is stuck was last refused
    std::optional<std::string> stuck_key;
  };
  struct amount {
    std::size_t messages = 0;
    std::size_t bytes = 0;
  };

  void retry(std::uint64_t source, queue& waiting, time_point now);
  [[nodiscard]] amount amount_of(std::uint64_t source) const;

  std::map<path, queue> queues_;
  std::map<std::uint64_t, amount> amounts_;  // by source, if above 0
};

}  // namespace troupe::bridge
