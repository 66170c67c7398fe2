#pragma once

#include "actors/cluster/transport/frame_stream.hpp"
#include "actors/cluster/transport/handshake.hpp"
#include "actors/cluster/transport/peer_clock.hpp"

namespace troupe::cluster {

/// Turns the frames of one connection into bytes and back, within the limits of both sides.
class link_stream {
 public:
  link_stream(bool is_outgoing, std::size_t message_limit_bytes)
      : is_outgoing_(is_outgoing), own_limit_(message_limit_bytes) {}

  /// The handshake has succeeded, and has brought this from the peer.
  void establish(const wire::Hello& hello);

  /// Return `too_large` beyond the limit of either side, and `overloaded` if too much waits for the peer. Large frames
  /// shut out no small call, and nothing shuts out other small frames.
  [[nodiscard]] error send(const wire::Frame& frame, time_point now);
  /// For a frame that has only this.
  [[nodiscard]] error send(const wire::Call& call, time_point now);
  [[nodiscard]] error send(const wire::Reply& reply, time_point now);
  /// These two are never `overloaded`: ask `is_full` before adding to a bundle.
  [[nodiscard]] error send(const wire::SendBundle& bundle, time_point now);
  [[nodiscard]] error send(const wire::BundleOutcomes& outcomes, time_point now);
  /// See `frame_stream::take_output`.
  [[nodiscard]] std::string take_output(std::string spare = {});
  /// Whether a large frame would get `overloaded`.
  [[nodiscard]] bool is_full() const noexcept;

  /// A frame with about this much content is small, and within the limits.
  [[nodiscard]] std::size_t small_frame_bytes() const noexcept {
    return std::min(frame_stream::piece_bytes, shared_limit_) / 2;
  }

  /// The bytes must last until `next` has no frame.
  void receive(std::string_view bytes, time_point now);
  /// The bytes of the next frame, or `nullopt` if it has not arrived completely. `parse` and `accept` must follow. After an error of either,
  /// the stream is useless.
  [[nodiscard]] result<std::optional<std::string_view>> next();
  /// The frame may have an empty message, whose memory it uses.
  [[nodiscard]] static error parse(std::string_view bytes, wire::Frame& frame);
  void accept(wire::Frame& frame);
  /// Whether the bytes of a frame begin with this field.
  [[nodiscard]] static bool has_field(std::string_view bytes, int field);

  [[nodiscard]] link_traffic traffic() const;

 private:
  struct content {
    const google::protobuf::MessageLite& message;
    int field = 0;  // of the frame; 0 if the message is the frame
    bool is_call = false;
    bool keeps_order = false;
    bool is_admitted = false;
  };

  [[nodiscard]] error write(const content& sent, time_point now);

  bool is_outgoing_;
  std::size_t own_limit_;
  std::size_t shared_limit_ = SIZE_MAX / 8;
  bool has_greeted_ = false;  // The peer has sent its last frame of the handshake.
  std::string peer_;
  frame_stream stream_;
  peer_clock clock_;
  link_traffic traffic_;
};

/// For an error of `link_stream::next` or `parse`.
[[nodiscard]] objection objection_to(const error& problem);

}  // namespace troupe::cluster
