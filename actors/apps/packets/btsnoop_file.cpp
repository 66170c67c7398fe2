// Bluetooth logs of Android and BlueZ. The layout is that of snoop (RFC 1761) with other link types.
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/packets/capture_file.hpp"
#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

constexpr std::size_t snoop_file_header_bytes = 16;
constexpr std::size_t snoop_record_header_bytes = 24;
constexpr std::uint32_t variant_untyped = 1001;
constexpr std::uint32_t variant_uart = 1002;
constexpr std::uint32_t variant_monitor = 2001;

duration to_time(std::uint64_t microseconds) {
  constexpr std::uint64_t year_1970 = 0x00dc'ddb3'0f2f'8000;  // The file counts from the year 0.
  constexpr std::uint64_t max_microseconds = std::uint64_t{1} << 52U;
  if (microseconds >= year_1970) microseconds -= year_1970;
  return std::chrono::microseconds(std::min(microseconds, max_microseconds));
}

// Gives each record the header that it would have in a pcap.
class btsnoop_file final : public capture_file {
 public:
  explicit btsnoop_file(byte_reader& reader) : reader_(reader) {
    const auto head = reader_.peek(snoop_file_header_bytes);
    if (head.size() == snoop_file_header_bytes) variant_ = big32(head, 12);
    if (variant_ != variant_untyped && variant_ != variant_uart && variant_ != variant_monitor)
      problem_ = "the btsnoop header is cut, or its link type is none of 1001, 1002 and 2001";
    link_types_.insert(variant_ == variant_monitor ? link_hci_monitor : link_hci_with_direction);
    reader_.skip(snoop_file_header_bytes);
  }

  void describe(ingest_report& report) const override { report.format = "btsnoop"; }

  std::optional<raw_packet> next() override {
    if (!problem_.empty()) return std::nullopt;
    const auto header = reader_.peek(snoop_record_header_bytes);
    if (header.empty()) {
      problem_ = reader_.problem();
      return std::nullopt;
    }
    ++number_;
    const std::size_t captured = header.size() == snoop_record_header_bytes ? big32(header, 4) : 0;
    const auto record = reader_.peek(snoop_record_header_bytes +
                                     std::min<std::size_t>(captured, record_limit_bytes));
    if (record.size() < snoop_record_header_bytes + captured) {
      problem_ = packet_label(number_) + " at byte " + std::to_string(reader_.position()) +
                 (captured > record_limit_bytes
                      ? ": its length is absurd, since the limit of a packet is 1 MiB"
                      : ": it is cut");
      return std::nullopt;
    }
    begin_packet(record.subspan(8, 4));
    packet_.insert(packet_.end(), record.begin() + snoop_record_header_bytes, record.end());
    const auto time = to_time(load(record.subspan(16), 8, false));
    reader_.skip(record.size());
    return raw_packet{.number = number_,
                      .time = time,
                      .link_type = *link_types_.begin(),
                      .bytes = packet_,
                      .wire_bytes = static_cast<std::uint32_t>(packet_.size())};
  }

 private:
  void begin_packet(byte_view flags) {
    packet_.assign(flags.begin(), flags.end());
    if (variant_ != variant_untyped) return;
    constexpr std::uint8_t hci_types[] = {2, 2, 1, 4};  // sent data, received data, command, event
    packet_.push_back(hci_types[flags[3] & 3U]);
  }

  byte_reader& reader_;
  std::uint32_t variant_ = 0;
  std::uint64_t number_ = 0;
  std::vector<std::uint8_t> packet_;
};

}  // namespace

bool looks_like_btsnoop(byte_view head) noexcept {
  return as_text(head).starts_with(std::string_view("btsnoop\0", 8));
}

std::unique_ptr<capture_file> open_btsnoop(byte_reader& reader) {
  return std::make_unique<btsnoop_file>(reader);
}

}  // namespace troupe::ingest
