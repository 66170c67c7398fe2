#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include "actors/apps/packets/tally.hpp"
#include "actors/files/byte_source.hpp"

namespace troupe::ingest {

/// One record of a capture file.
struct raw_packet {
  std::uint64_t number = 0;  // 1-based; in a log, the line
  duration time{0};          // since the Unix epoch
  std::uint32_t link_type = 0;
  byte_view bytes;               // captured bytes; valid until the next packet is read
  std::uint32_t wire_bytes = 0;  // length on the wire; at least `bytes.size()`
  // Only logs have the following.
  std::string_view flow = {};  // the name of a connection or a bus
  direction dir = direction::client_to_server;
  bool flow_is_address = false;  // of the server, as on an I2C bus
  // The text of the TLS key logs that a pcapng has between the previous packet and this one.
  std::string_view tls_keys = {};
};

/// A capture file, a log or an interface, read packet by packet from the beginning.
///
/// Troupe parses capture files itself instead of using libpcap, which cannot read from memory,
/// rejects a pcapng whose interfaces differ in link type, and gives no byte offsets for error
/// messages.
class capture_file : public interface {
 public:
  /// Returns the next packet, or `nullopt` at the end of the file and where it is damaged.
  [[nodiscard]] virtual std::optional<raw_packet> next() = 0;

  /// Fills `format`, and `read_as` and `notes` if there is more to say, for the packets so far.
  virtual void describe(ingest_report& report) const = 0;

  /// Why reading ended before the end of the file, and where; empty if it did not.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  /// The link types of all interfaces, including those without packets.
  [[nodiscard]] const std::set<std::uint32_t>& link_types() const noexcept { return link_types_; }
  /// Malformed records that were skipped.
  [[nodiscard]] tally& rejected() noexcept { return rejected_; }

 protected:
  std::string problem_;
  std::set<std::uint32_t> link_types_;
  tally rejected_;
};

/// Packets of the supported link types are shorter, so a longer record means a damaged file.
inline constexpr std::uint32_t record_limit_bytes = 1U << 20U;

/// Returns whether a file that begins with these bytes is a classic pcap, with times in
/// microseconds or nanoseconds. Needs four bytes.
[[nodiscard]] bool looks_like_pcap(byte_view head) noexcept;
/// Returns whether a file that begins with these bytes is a pcapng. Needs four bytes.
[[nodiscard]] bool looks_like_pcapng(byte_view head) noexcept;

/// Returns whether a file that begins with these bytes is a Bluetooth log. Needs eight bytes.
[[nodiscard]] bool looks_like_btsnoop(byte_view head) noexcept;

/// Captures packets on a network interface until `stop` is requested. `filter` has the syntax of
/// pcap-filter(7), and may be empty.
[[nodiscard]] result<std::unique_ptr<capture_file>> open_interface(const std::string& name,
                                                                   const std::string& filter,
                                                                   const std::stop_token& stop);

/// Calls `on_idle` before each wait for packets, which lasts 50 ms at most.
[[nodiscard]] result<std::unique_ptr<capture_file>> open_interface(const std::string& name,
                                                                   const std::string& filter,
                                                                   const std::stop_token& stop,
                                                                   std::function<void()> on_idle);

/// The reader must outlive the returned capture file.
[[nodiscard]] std::unique_ptr<capture_file> open_btsnoop(byte_reader& reader);
[[nodiscard]] std::unique_ptr<capture_file> open_pcap(byte_reader& reader);
[[nodiscard]] std::unique_ptr<capture_file> open_pcapng(byte_reader& reader);

}  // namespace troupe::ingest
