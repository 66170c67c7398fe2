#pragma once

#include <troupe/support/awaited_value.hpp>

#include "runtime/bridge/held_messages.hpp"
#include "runtime/bridge/outgoing_calls.hpp"

namespace troupe::bridge {

/// Retries the messages that wait for room, and pauses their connections. To be used on the I/O thread.
class inbox {
 public:
  inbox(basp_system& basp, const outgoing_calls& calls) : basp_(basp), calls_(calls) {}

  /// How many messages waited a moment ago. Thread-safe.
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

  /// That of the message which is being received.
  [[nodiscard]] held_messages::path path_to(const void* receiver, std::string_view key) const {
    const connection* const source = basp_.connections().current_frame().source;
    return {source == nullptr ? held_messages::local_source : source->id(), receiver,
            std::string(key)};
  }
  [[nodiscard]] bool has(const held_messages::path& way) const { return held_.has(way); }

  void hold(const held_messages::path& way, std::unique_ptr<held_message> message) {
    if (is_closed_) return message->force();
    held_.add(way, std::move(message), basp_.system().clock().now());
    if (connection* const source = basp_.connections().current_frame().source)
      source->set_paused(held_.must_pause(way.source));
    arm();
  }

  /// For another thread: blocks until no message waits or the time is up, and then closes.
  void drain(time_point until) {
    const auto is_empty = std::make_shared<awaited_value<bool>>();
    const auto is_closed = std::make_shared<awaited_value<bool>>();
    const auto watch = [this, is_empty] {
      when_empty_ = [is_empty] { is_empty->set(true); };
      if (held_.empty()) std::exchange(when_empty_, {})();
    };
    if (!basp_.post(watch)) return;
    std::ignore = is_empty->wait_until(until);
    const auto finish = [this, is_closed] {
      close();
      is_closed->set(true);
    };
    if (basp_.post(finish)) std::ignore = is_closed->wait_until(until + std::chrono::seconds(10));
  }

 private:
  /// From now on no message waits.
  void close() {
    is_closed_ = true;
    held_.force_all();
    basp_.connections().pause_if([](std::uint64_t /*id*/) { return false; });
  }

  // Receivers refuse a message only while their queues are long, so they do not run dry meanwhile.
  static constexpr duration retry_period = std::chrono::milliseconds(1);

  void arm() {
    if (std::exchange(is_armed_, true)) return;
    basp_.post_after(retry_period, [this] {
      is_armed_ = false;
      const time_point now = basp_.system().clock().now();
      for (const caf::node_id& node : calls_.awaited_nodes()) {
        if (const connection* const route = basp_.connections().route_to(node))
          held_.note_awaited(route->id(), now);
      }
      held_.retry(now);
      size_ = held_.size();
      basp_.connections().pause_if(std::bind_front(&held_messages::must_pause, &held_));
      if (!held_.empty()) return arm();
      if (when_empty_) std::exchange(when_empty_, {})();
    });
  }

  basp_system& basp_;
  const outgoing_calls& calls_;
  held_messages held_;
  std::atomic<std::size_t> size_ = 0;
  std::function<void()> when_empty_;
  bool is_armed_ = false;
  bool is_closed_ = false;
};

}  // namespace troupe::bridge
