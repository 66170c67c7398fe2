// The DATA frames of HTTP/2 (RFC 9113, sections 4.1 and 6.1). Its headers are not decoded, so a compressed body
// is left to the layers gzip and zlib.
#include <array>
#include <map>

#include "actors/apps/discovery/ingest/carriers/body_buffer.hpp"

namespace troupe::carriers {
namespace {

constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

// The first HEADERS with this type have it as text or in the Huffman code of RFC 7541. Later ones refer to them.
bool names_grpc(std::string_view headers) {
  return headers.find("application/grpc") != std::string_view::npos ||
         headers.find("\x1d\x75\xd0\x62\x0d\x26\x3d\x4c\x4d\x65\x64") != std::string_view::npos;
}

class http2_reader final : public carrier {
 public:
  http2_reader(context& shared, output& out) : shared_(shared), out_(out) {}

  // The first piece is that with the preface. A frame has no mark by which it could be found behind a gap.
  void feed(const piece& next) override {
    side_state& side = sides_.at(next.side);
    if (!std::exchange(has_begun_, true)) side.preface_bytes = http2_preface.size();
    if (next.gap_before) lose_step(side);
    if (side.is_lost) return out_.add_problem(skipped_bytes, next.origin);
    std::string_view rest = next.bytes;
    side.preface_bytes -= take(rest, side.preface_bytes).size();
    while (!rest.empty()) read_frame(side, rest, next);
  }

  void finish() override {
    for (side_state& side : sides_) {
      if (side.header.empty())
        for (auto& [stream, body] : side.bodies) body.leave_open(out_);
      lose_step(side);
    }
    held_bytes_ = 0;
  }
  [[nodiscard]] std::string_view name() const override { return "HTTP"; }
  [[nodiscard]] std::size_t held_bytes() const override {
    return held_bytes_ + (sides_[0].bodies.size() + sides_[1].bodies.size()) * body_overhead_bytes;
  }

 private:
  static constexpr std::size_t header_bytes = 9;
  static constexpr std::size_t body_overhead_bytes = 2 * sizeof(body_buffer);
  enum frame_type : std::uint8_t { data_frame = 0, headers_frame = 1, reset_frame = 3 };

  struct side_state {
    bool is_lost = false;
    std::size_t preface_bytes = 0;
    std::string header;  // with the length of the padding, if there is one
    std::uint64_t position = 0;
    std::string fields;                           // the last bytes of HEADERS
    std::map<std::uint64_t, body_buffer> bodies;  // by stream
  };

  void lose_step(side_state& side) {
    while (!side.bodies.empty()) end_body(side, side.bodies.begin()->first, false);
    side.is_lost = true;
  }

  void read_frame(side_state& side, std::string_view& rest, const piece& source) {
    if (!fill(side.header, header_bytes, rest)) return;
    const std::uint64_t size = number_at(side.header, 0, 3);
    const std::uint64_t type = number_at(side.header, 3);
    const std::uint64_t flags = number_at(side.header, 4);
    const std::uint64_t stream = number_at(side.header, 5, 4) & 0x7fffffffU;
    const bool is_padded = type == data_frame && (flags & 8U) != 0 && size > 0;
    if (is_padded && !fill(side.header, header_bytes + 1, rest)) return;
    const std::uint64_t end = size - (is_padded ? 1 : 0);
    const std::uint64_t data_end = end - std::min(end, number_at(side.header, header_bytes));
    const std::string_view part = take(rest, end - side.position);
    if (type == data_frame && side.position < data_end)
      append(side, stream, part.substr(0, data_end - side.position), source);
    if (type == headers_frame && !has_grpc_) read_fields(side.fields, part);
    side.position += part.size();
    if (side.position < end) return;
    if (type <= headers_frame && (flags & 1U) != 0) end_body(side, stream, true);
    if (type == reset_frame)
      for (side_state& either : sides_) end_body(either, stream, false);
    side.header.clear();
    side.position = 0;
  }

  void read_fields(std::string& fields, std::string_view part) {
    constexpr std::size_t kept_bytes = 15;
    const std::string joined = concat({fields, part});
    has_grpc_ = names_grpc(joined);
    fields = joined.substr(joined.size() - std::min(joined.size(), kept_bytes));
  }

  void append(side_state& side, std::uint64_t stream, std::string_view part, const piece& source) {
    const body_form form = has_grpc_ ? body_form::grpc : body_form::unknown;
    body_buffer& body = side.bodies.try_emplace(stream, form).first->second;
    held_bytes_ -= body.held_bytes();
    body.append(part, source, shared_.message_limit_bytes, out_);
    held_bytes_ += body.held_bytes();
  }

  void end_body(side_state& side, std::uint64_t stream, bool is_complete) {
    const auto found = side.bodies.find(stream);
    if (found == side.bodies.end()) return;
    held_bytes_ -= found->second.held_bytes();
    if (is_complete) found->second.end(out_);
    found->second.message().drop(out_);
    side.bodies.erase(found);
  }

  context& shared_;
  output& out_;
  std::array<side_state, 2> sides_;
  std::size_t held_bytes_ = 0;
  bool has_begun_ = false;
  bool has_grpc_ = false;
};

}  // namespace

std::unique_ptr<carrier> make_http2_reader(context& shared, output& out) {
  return std::make_unique<http2_reader>(shared, out);
}

bool begins_http2(std::string_view bytes) {
  return bytes.starts_with(http2_preface.substr(0, signature_bytes));
}

}  // namespace troupe::carriers
