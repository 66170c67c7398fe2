#pragma once

#include "runtime/bridge/held_messages.hpp"
#include "runtime/bridge/outgoing_calls.hpp"

namespace troupe::bridge {

/// Retries the messages that wait for room, and pauses their connections. To be used on the I/O thread.
class inbox {
 public:
  inbox(basp_system& basp, const outgoing_calls& calls) : basp_(basp), calls_(calls) {}

  /// That of the message which is being received.
  [[nodiscard]] held_messages::path path_to(const void* receiver) const {
    const connection* const source = basp_.connections().current_frame().source;
    return {source == nullptr ? held_messages::local_source : source->id(), receiver};
  }
  [[nodiscard]] bool has(const held_messages::path& way) const { return held_.has(way); }

  void hold(const held_messages::path& way, std::unique_ptr<held_message> message) {
    held_.add(way, std::move(message), basp_.system().clock().now());
    if (is_draining_) return held_.force_all();
    if (connection* const source = basp_.connections().current_frame().source)
      source->set_paused(must_pause(way.source));
    arm();
  }

  /// From now on no message waits.
  void drain() {
    is_draining_ = true;
    held_.force_all();
  }

 private:
  // Receivers refuse a message only while their queues are long, so they do not run dry meanwhile.
  static constexpr duration retry_period = std::chrono::milliseconds(1);

  [[nodiscard]] bool must_pause(std::uint64_t source) const {
    return held_.must_pause(source, !calls_.empty());
  }
  void arm() {
    if (std::exchange(is_armed_, true)) return;
    basp_.post_after(retry_period, [this] {
      is_armed_ = false;
      held_.retry(basp_.system().clock().now());
      basp_.connections().pause_if(std::bind_front(&inbox::must_pause, this));
      if (!held_.empty()) arm();
    });
  }

  basp_system& basp_;
  const outgoing_calls& calls_;
  held_messages held_;
  bool is_armed_ = false;
  bool is_draining_ = false;
};

}  // namespace troupe::bridge
