// pcapng (draft-ietf-opsawg-pcapng-02): sections of either byte order, interfaces of any link type
// and time resolution, enhanced, simple and obsolete packet blocks, and the key logs of TLS.
// Other blocks are skipped.
#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include "actors/apps/packets/capture_file.hpp"

namespace troupe::ingest {

namespace {

constexpr std::uint32_t section_block = 0x0a0d0d0a;
constexpr std::uint32_t interface_block = 1;
constexpr std::uint32_t obsolete_packet_block = 2;
constexpr std::uint32_t simple_packet_block = 3;
constexpr std::uint32_t enhanced_packet_block = 6;
constexpr std::uint32_t secrets_block = 10;
constexpr std::uint32_t tls_key_log = 0x544c534b;
constexpr std::size_t max_key_log_bytes = std::size_t{64} << 20U;
constexpr std::uint32_t byte_order_magic = 0x1a2b3c4d;
constexpr std::size_t interfaces_limit = 65'536;
constexpr std::int64_t latest = std::numeric_limits<std::int64_t>::max() / 2;

struct interface_description {
  std::uint32_t link_type = 0;
  std::uint32_t snap_bytes = 0;  // 0 means no limit
  // A unit is 10^-n seconds, or 2^-n if the high bit is set (draft, section 4.2).
  std::uint8_t resolution = 6;
  std::int64_t offset_seconds = 0;
};

// Converts units of an interface's time resolution to nanoseconds. Absurd times saturate.
duration to_time(std::uint64_t units, const interface_description& source) {
  const unsigned exponent = source.resolution & 0x7fU;
  long double seconds_scale = 1;
  for (unsigned i = 0; i < exponent; ++i)
    seconds_scale *= (source.resolution & 0x80U) != 0 ? 2 : 10;
  long double nanoseconds = static_cast<long double>(units) * 1e9L / seconds_scale;
  nanoseconds += static_cast<long double>(source.offset_seconds) * 1e9L;
  const auto bound = static_cast<long double>(latest);
  return duration(std::llroundl(std::clamp(nanoseconds, -bound, bound)));
}

class pcapng_file final : public capture_file {
 public:
  explicit pcapng_file(byte_reader& reader) : reader_(reader) {}

  void describe(ingest_report& report) const override { report.format = "pcapng"; }

  std::optional<raw_packet> next() override {
    tls_keys_.clear();
    while (problem_.empty()) {
      reader_.skip(pending_);
      pending_ = 0;
      auto found = read_block();
      if (found) found->tls_keys = tls_keys_;
      if (found) return found;
      if (ended_) break;
    }
    return std::nullopt;
  }

 private:
  // Reads one block. Returns `nullopt` if it is no packet, at the end, and on errors.
  std::optional<raw_packet> read_block() {
    start_ = reader_.position();
    auto head = reader_.peek(12);
    if (head.empty()) {
      ended_ = true;
      problem_ = reader_.problem();
      return std::nullopt;
    }
    if (head.size() < 12) return stop("a block's header is cut");
    if (load(head, 4, true) == section_block && !begin_section(head)) return std::nullopt;
    const auto type = read_u32(head, 0);
    const auto length = read_u32(head, 4);
    if (length < 12 || length % 4 != 0) {
      return stop("a block's length of " + std::to_string(length) + " bytes cannot be");
    }
    if (type == secrets_block && length >= 20) return read_secrets(length);
    const bool is_relevant = type == interface_block || type == obsolete_packet_block ||
                             type == simple_packet_block || type == enhanced_packet_block;
    if (!is_relevant) {
      if (!reader_.skip(length)) return stop("the file ends inside a block");
      return std::nullopt;
    }
    if (length > record_limit_bytes + 4096) {
      return stop("a block's length of " + std::to_string(length) +
                  " bytes is absurd, since the limit of a packet is 1 MiB; the file is damaged "
                  "from here on");
    }
    const auto block = reader_.peek(length);
    if (block.size() < length) return stop("the file ends inside a block");
    pending_ = length;
    return read_body(type, block.subspan(8, length - 12));
  }

  // Section 4.7. A key log may be longer than any packet, so it is read in parts.
  std::nullopt_t read_secrets(std::uint32_t length) {
    const byte_view head = reader_.peek(16);
    if (head.size() < 16) return stop("the file ends inside a block");
    std::size_t size = read_u32(head, 8) == tls_key_log ? read_u32(head, 12) : 0;
    if (size > length - 20 || tls_keys_.size() + size > max_key_log_bytes) {
      rejected_.add("a key log that is longer than its block or than 64 MiB", 1, length,
                    "byte " + std::to_string(start_));
      size = 0;
    }
    bool is_whole = reader_.skip(16);
    while (size > 0 && is_whole) {
      const byte_view part = reader_.peek(std::min<std::size_t>(size, record_limit_bytes));
      tls_keys_.append(part.begin(), part.end());
      size -= part.size();
      is_whole = !part.empty() && reader_.skip(part.size());
    }
    if (!tls_keys_.empty() && !tls_keys_.ends_with('\n')) tls_keys_ += '\n';
    if (!is_whole || !reader_.skip(start_ + length - reader_.position()))
      return stop("the file ends inside a block");
    return std::nullopt;
  }

  std::optional<raw_packet> read_body(std::uint32_t type, byte_view body) {
    if (type == interface_block) {
      add_interface(body);
      return std::nullopt;
    }
    ++number_;
    if (type == simple_packet_block) return simple_packet(body);
    return full_packet(type, body);
  }

  bool begin_section(byte_view head) {
    if (load(head.subspan(8), 4, true) == byte_order_magic) {
      little_endian_ = true;
    } else if (load(head.subspan(8), 4, false) == byte_order_magic) {
      little_endian_ = false;
    } else {
      stop("a section header has no byte-order magic");
      return false;
    }
    interfaces_.clear();
    return true;
  }

  void add_interface(byte_view body) {
    if (body.size() < 8 || interfaces_.size() >= interfaces_limit) {
      stop(body.size() < 8 ? "an interface description is too short"
                           : "a section has more than 65,536 interfaces, which is the limit");
      return;
    }
    interface_description source;
    source.link_type = static_cast<std::uint32_t>(load(body, 2, little_endian_));
    source.snap_bytes = read_u32(body, 4);
    for (auto rest = body.subspan(8); rest.size() >= 4;) {
      const auto code = load(rest, 2, little_endian_);
      const auto size = static_cast<std::size_t>(load(rest.subspan(2), 2, little_endian_));
      const auto padded = (size + 3) / 4 * 4;
      if (code == 0 || rest.size() < 4 + padded) break;
      if (code == 9 && size >= 1) source.resolution = rest[4];  // if_tsresol
      if (code == 14 && size >= 8) {                            // if_tsoffset
        source.offset_seconds = static_cast<std::int64_t>(load(rest.subspan(4), 8, little_endian_));
      }
      rest = rest.subspan(4 + padded);
    }
    link_types_.insert(source.link_type);
    interfaces_.push_back(source);
  }

  std::optional<raw_packet> simple_packet(byte_view body) {
    if (body.size() < 4 || interfaces_.empty()) return reject("a simple packet without interface");
    const auto on_wire = read_u32(body, 0);
    const auto& source = interfaces_.front();
    auto captured = std::min<std::size_t>(on_wire, body.size() - 4);
    if (source.snap_bytes != 0) captured = std::min<std::size_t>(captured, source.snap_bytes);
    return raw_packet{.number = number_,
                      .time = duration(0),
                      .link_type = source.link_type,
                      .bytes = body.subspan(4, captured),
                      .wire_bytes = on_wire};
  }

  std::optional<raw_packet> full_packet(std::uint32_t type, byte_view body) {
    if (body.size() < 20) return reject("a packet block that is too short");
    const auto interface_index = type == enhanced_packet_block
                                     ? read_u32(body, 0)
                                     : static_cast<std::uint32_t>(load(body, 2, little_endian_));
    if (interface_index >= interfaces_.size())
      return reject("a packet of an interface that is not described");
    const auto& source = interfaces_[interface_index];
    const auto units = (std::uint64_t{read_u32(body, 4)} << 32U) | read_u32(body, 8);
    const auto captured = read_u32(body, 12);
    const auto on_wire = read_u32(body, 16);
    if (captured > body.size() - 20) return reject("a packet longer than its block");
    return raw_packet{.number = number_,
                      .time = to_time(units, source),
                      .link_type = source.link_type,
                      .bytes = body.subspan(20, captured),
                      .wire_bytes = std::max(on_wire, captured)};
  }

  std::nullopt_t reject(const char* reason) {
    rejected_.add(reason, 1, 0, packet_label(number_) + " at byte " + std::to_string(start_));
    return std::nullopt;
  }

  std::nullopt_t stop(const std::string& reason) {
    problem_ = "at byte " + std::to_string(start_) + ", after packet " + std::to_string(number_) +
               ": " + reason;
    if (!reader_.problem().empty()) problem_ += " (" + reader_.problem() + ")";
    return std::nullopt;
  }

  [[nodiscard]] std::uint32_t read_u32(byte_view bytes, std::size_t offset) const {
    return static_cast<std::uint32_t>(load(bytes.subspan(offset), 4, little_endian_));
  }

  byte_reader& reader_;
  bool little_endian_ = true;
  bool ended_ = false;
  std::uint64_t number_ = 0;
  std::uint64_t start_ = 0;
  std::uint64_t pending_ = 0;
  std::vector<interface_description> interfaces_;
  std::string tls_keys_;  // since the last packet
};

}  // namespace

bool looks_like_pcapng(byte_view head) noexcept {
  return head.size() >= 4 && load(head, 4, true) == section_block;
}

std::unique_ptr<capture_file> open_pcapng(byte_reader& reader) {
  return std::make_unique<pcapng_file>(reader);
}

}  // namespace troupe::ingest
