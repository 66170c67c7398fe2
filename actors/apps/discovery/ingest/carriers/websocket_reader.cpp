// WebSocket (RFC 6455, section 5) with permessage-deflate (RFC 7692, section 7).
#include <array>
#include <optional>

#include "actors/apps/discovery/ingest/carriers/message_buffer.hpp"

namespace troupe::carriers {
namespace {

struct websocket_header {
  /// `bytes` needs two bytes for `size`, and `size` bytes for the rest.
  explicit websocket_header(std::string_view bytes)
      : flags(number_at(bytes, 0)),
        is_masked(number_at(bytes, 1) >= 0x80),
        payload_bytes(number_at(bytes, 1) & 0x7fU) {
    if (payload_bytes >= 126) {
      size += payload_bytes == 126 ? 2 : 8;
      payload_bytes = number_at(bytes, 2, size - 2);
    }
    if (is_masked) size += 4;
  }

  [[nodiscard]] std::uint64_t opcode() const { return flags & 0x0fU; }
  [[nodiscard]] bool is_final() const { return (flags & 0x80U) != 0; }
  [[nodiscard]] bool is_compressed() const { return (flags & 0x40U) != 0; }
  [[nodiscard]] bool is_control() const { return opcode() >= 8; }
  [[nodiscard]] bool begins_message() const { return opcode() == 1 || opcode() == 2; }
  [[nodiscard]] bool is_valid() const {
    if ((flags & 0x30U) != 0 || (opcode() & 7U) > 2 || payload_bytes >> 63U != 0) return false;
    if (is_compressed() && !begins_message()) return false;
    return !is_control() || (is_final() && payload_bytes < 126);
  }

  std::uint64_t flags;
  bool is_masked;
  std::uint64_t payload_bytes;
  std::size_t size = 2;
};

bool is_whole_frames(std::string_view bytes) {
  const bool is_masked = websocket_header(bytes).is_masked;
  while (!bytes.empty()) {
    const websocket_header header(bytes);
    if (!header.is_valid() || header.is_masked != is_masked ||
        header.size + header.payload_bytes > bytes.size())
      return false;
    bytes.remove_prefix(header.size + header.payload_bytes);
  }
  return true;
}

/// The frames of one sender.
class websocket_side {
 public:
  websocket_side(context& shared, output& out, bool is_in_step)
      : shared_(shared), out_(out), is_in_step_(is_in_step) {}

  void feed(const piece& next) {
    if (next.gap_before) lose_step();
    is_in_step_ = is_in_step_ || is_whole_frames(next.bytes);
    std::string_view rest = next.bytes;
    while (is_in_step_ && !rest.empty()) read_frame(rest, next);
    if (!is_in_step_) out_.add_problem(skipped_bytes, next.origin);
  }

  // With an empty window, a reference to what was lost is an error. With the old one it would give wrong bytes.
  void lose_step() {
    message_.drop(out_);
    inflater_.reset();
    header_.clear();
    position_ = 0;
    phase_ = phase::between_messages;
    is_in_step_ = false;
  }

  [[nodiscard]] std::size_t held_bytes() const {
    return message_.held_bytes() + (inflater_ ? message_buffer::inflater_bytes : 0);
  }

 private:
  enum class phase : std::uint8_t { between_messages, plain, compressed, inflated, discarding };

  void read_frame(std::string_view& rest, const piece& source) {
    if (header_.size() < websocket_header(header_).size) {
      if (!fill(header_, 2, rest) || !fill(header_, websocket_header(header_).size, rest)) return;
      if (!websocket_header(header_).is_valid()) return lose_step();
      begin_frame(websocket_header(header_), source);
    }
    const websocket_header header(header_);
    std::string part(take(rest, header.payload_bytes - position_));
    for (std::size_t i = 0; header.is_masked && i < part.size(); ++i)
      part[i] = static_cast<char>(part[i] ^ header_[header.size - 4 + (position_ + i) % 4]);
    position_ += part.size();
    if (!header.is_control()) add_data(part, source);
    if (position_ < header.payload_bytes) return;
    header_.clear();
    position_ = 0;
    if (header.is_final() && !header.is_control()) end_message(source);
  }

  void begin_frame(const websocket_header& header, const piece& source) {
    if (header.begins_message()) {
      if (phase_ == phase::compressed) inflater_.reset();
      message_.drop(out_);
      phase_ = header.is_compressed() ? phase::compressed : phase::plain;
    } else if (!header.is_control() && phase_ == phase::between_messages) {
      out_.add_problem(incomplete_message, source.origin);
      phase_ = phase::discarding;
    }
  }

  // The window is kept whatever was negotiated, because a sender without context takeover never refers to it.
  void add_data(std::string_view part, const piece& source) {
    using enum codecs::inflate_status;
    if (phase_ == phase::plain) message_.append(part, source, shared_.message_limit_bytes);
    if (phase_ != phase::compressed) return;
    if (!inflater_) inflater_.emplace(codecs::deflate_format::raw);
    const codecs::inflated plain = message_.inflate(part, source, *inflater_, shared_, out_);
    message_.append(plain.bytes, source, shared_.message_limit_bytes);
    if (plain.status == incomplete) return;
    inflater_.reset();
    phase_ = plain.status == complete ? phase::inflated : phase::discarding;
  }

  void end_message(const piece& source) {
    if (phase_ == phase::compressed) add_data(std::string_view("\0\0\xff\xff", 4), source);
    message_.deliver(websocket_layer, out_);
    phase_ = phase::between_messages;
  }

  context& shared_;
  output& out_;
  bool is_in_step_;
  phase phase_ = phase::between_messages;
  std::string header_;
  std::uint64_t position_ = 0;  // in the payload of the frame
  message_buffer message_;
  std::optional<codecs::inflater> inflater_;
};

class websocket_reader final : public carrier {
 public:
  websocket_reader(context& shared, output& out, bool is_in_step)
      : sides_{websocket_side(shared, out, is_in_step), websocket_side(shared, out, is_in_step)} {}

  void feed(const piece& next) override { sides_.at(next.side).feed(next); }
  void finish() override {
    for (websocket_side& side : sides_) side.lose_step();
  }
  [[nodiscard]] std::string_view name() const override { return websocket_layer; }
  [[nodiscard]] std::size_t held_bytes() const override {
    return sides_[0].held_bytes() + sides_[1].held_bytes();
  }

 private:
  std::array<websocket_side, 2> sides_;
};

}  // namespace

std::unique_ptr<carrier> make_websocket_reader(context& shared, output& out, bool is_in_step) {
  return std::make_unique<websocket_reader>(shared, out, is_in_step);
}

// A frame without a mask is only a type and a length, as many devices send them.
bool continues_websocket(std::string_view bytes) {
  const websocket_header header(bytes);
  return header.is_masked && header.is_final() && header.begins_message() &&
         header.payload_bytes > 0 && is_whole_frames(bytes);
}

}  // namespace troupe::carriers
