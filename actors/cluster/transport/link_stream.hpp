#pragma once

#include "actors/cluster/transport/frame_stream.hpp"
#include "actors/cluster/transport/handshake.hpp"
#include "actors/cluster/transport/peer_clock.hpp"

namespace troupe::cluster {

/// What a frame may have beyond `cluster.message_limit_bytes`, which bounds only its message.
inline constexpr std::uint32_t max_envelope_bytes = 4096;

/// Turns the frames of one connection into bytes and back, within the limits of both sides.
class link_stream {
 public:
  link_stream(bool is_outgoing, std::size_t message_limit_bytes)
      : is_outgoing_(is_outgoing), own_limit_(message_limit_bytes + max_envelope_bytes) {}

  /// The handshake has succeeded, and has brought this from the peer.
  void establish(const wire::Hello& hello);

  /// Return `too_large` beyond the limit of either side, and `overloaded` if too much waits for the peer. Large frames
  /// shut out no small call, and nothing shuts out other small frames.
  [[nodiscard]] error send(const wire::Frame& frame, time_point now);
  /// For a frame that has only this. With a `payload`, which must be larger than a piece, the message has none itself.
  [[nodiscard]] error send(const wire::Call& call, time_point now,
                           const frame_stream::shared_body& payload = nullptr);
  [[nodiscard]] error send(const wire::Reply& reply, time_point now,
                           const frame_stream::shared_body& payload = nullptr);
  /// These two are never `overloaded`, so ask `is_full` before adding a send. Frames with sends keep their order.
  [[nodiscard]] error send(const wire::Sends& sends, time_point now);
  [[nodiscard]] error send(const wire::SendOutcomes& outcomes, time_point now);
  /// See `frame_stream::take_output`.
  [[nodiscard]] std::string take_output(std::string spare = {});
  /// Whether a large frame would get `overloaded`.
  [[nodiscard]] bool is_full() const noexcept;

  /// Of a frame, for both sides.
  [[nodiscard]] std::size_t max_bytes() const noexcept { return shared_limit_; }

  /// The bytes must last until `next` has no frame.
  void receive(std::string_view bytes, time_point now);
  /// A frame that has arrived. It is valid until the next call of `next` or `receive`.
  struct frame_bytes {
    std::string_view head;
    std::string payload;  // of a large call or reply; otherwise the head has all

    [[nodiscard]] std::size_t size() const noexcept { return head.size() + payload.size(); }
  };
  /// The next frame, or `nullopt` if it has not arrived completely. `parse` and `accept` must follow. After an error of either,
  /// the stream is useless.
  [[nodiscard]] result<std::optional<frame_bytes>> next();
  /// The frame may have an empty message, whose memory it uses.
  [[nodiscard]] static error parse(frame_bytes&& bytes, wire::Frame& frame);
  void accept(wire::Frame& frame);
  /// Whether the bytes of a frame begin with this field.
  [[nodiscard]] static bool has_field(std::string_view bytes, int field);

  [[nodiscard]] link_traffic traffic() const;

 private:
  struct content {
    const google::protobuf::MessageLite& message;
    std::size_t inner_bytes = 0;  // of the request, response or chunk in it, without `payload`
    int field = 0;                // of the frame; 0 if the message is the frame
    bool is_call = false;
    bool keeps_order = false;
    bool ignores_backlog = false;
    const frame_stream::shared_body* payload = nullptr;
  };

  [[nodiscard]] static std::size_t find_payload(std::string_view first_piece);
  [[nodiscard]] error write(const content& sent, time_point now);

  bool is_outgoing_;
  std::size_t own_limit_;  // These two are for whole frames.
  std::size_t shared_limit_ = SIZE_MAX / 8;
  bool has_greeted_ = false;  // The peer has sent its last frame of the handshake.
  std::string peer_;
  frame_stream stream_{find_payload};
  std::uint64_t last_queued_sends_ = 0;  // see `frame_stream::queued`
  peer_clock clock_;
  link_traffic traffic_;
};

/// For `link_stream::send`. It is null, and the call or reply is unchanged, unless the payload is large.
template <class Message>
[[nodiscard]] frame_stream::shared_body take_large_payload(Message& message) {
  if (message.payload().size() <= frame_stream::piece_bytes) return nullptr;
  return std::make_shared<const std::string>(std::exchange(*message.mutable_payload(), {}));
}

/// For an error of `link_stream::next` or `parse`.
[[nodiscard]] objection objection_to(const error& problem);

}  // namespace troupe::cluster
