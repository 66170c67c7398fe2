#pragma once

#include "actors/apps/discovery/ingest/cutter.hpp"
#include "actors/apps/packets/decoded_packet.hpp"

namespace troupe::detection {

/// Cuts a TCP connection into messages. Unlike the reader of captures, it expects wrong lengths: they
/// reach the sink, and do not swallow the messages behind them. Side `a` is the client.
class message_stream {
 public:
  struct sink {
    std::function<bool(const ingest::cut_message&)>
        on_message;  // returns whether it is as expected
    std::function<void()> on_gap;
  };

  message_stream(const framing& rule, std::size_t max_usual_bytes, sink receiver);

  void add(const ingest::decoded_packet& packet, bool from_client);
  void finish();
  [[nodiscard]] std::size_t held_bytes() const;

 private:
  static constexpr std::uint32_t max_held_bytes = 64U << 10U;

  [[nodiscard]] ingest::tcp_stream::sink pieces_of(bool from_client);
  void add_piece(ingest::stream_piece piece, bool from_client);
  [[nodiscard]] bool has_impossible_length(const ingest::stream_piece& piece) const;

  struct side {
    ingest::tcp_stream stream{max_held_bytes};
    std::optional<std::uint64_t> open_bytes = {};  // since the end of a message, if that is known
    bool is_lost = false;                          // The open bytes do not begin a message.
  };

  framing rule_;
  std::size_t max_usual_bytes_;
  sink sink_;
  std::array<side, 2> sides_;
  ingest::stream_cutter cutter_;
};

}  // namespace troupe::detection
