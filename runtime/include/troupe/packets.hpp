#pragma once

// The values in which the readers of captures report. Protocol discovery and threat detection share them.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe {

/// Who sent a message. If a capture does not show who opened the flow, the endpoint that sends
/// first counts as the client.
enum class direction : std::uint8_t { client_to_server = 0, server_to_client = 1 };

/// The innermost layer that Troupe opened. Its payloads are the messages. Logs have `none`.
enum class transport : std::uint8_t {
  none,
  udp,
  tcp,
  raw_ip,
  ethernet,
  sctp,
  ppp,
  can,
  ieee802154,
  bluetooth,
  usb,
  user_link
};

[[nodiscard]] constexpr bool has_ports(transport l4) noexcept {
  return l4 == transport::udp || l4 == transport::tcp || l4 == transport::sctp;
}

/// Input that could not be used, grouped by reason. Troupe never drops input without reporting it.
struct unused_input {
  std::string reason;          // "over the group's budget of 64 MiB", "packet cut by the capture"
  std::uint64_t messages = 0;  // number of messages, or of packets if they gave no message
  std::uint64_t bytes = 0;
  std::string first_place;  // "packet 17", "line 3", "packet 17, offset 42", or empty

  friend bool operator==(const unused_input&, const unused_input&) = default;
};

/// Called from time to time while an input is read, also while a pipe delivers nothing.
/// `bytes_total` is 0 if the size is unknown, as for pipes.
using progress_callback = std::function<void(std::uint64_t bytes_done, std::uint64_t bytes_total)>;

/// Describes what an input contained.
struct ingest_report {
  /// "pcap", "pcapng", "hex log", "CSV", ...; compressed input has "gzip, " in front of it.
  std::string format;
  std::uint64_t packets = 0;            // or messages of a log
  std::uint64_t bytes = 0;              // after decompression
  std::vector<std::string> link_types;  // libpcap's names
  std::vector<unused_input> rejected;   // input that is in no group, by reason
  /// Why reading ended before the end of the input, and where; empty if it did not.
  std::string problem;
  /// How the input was understood: "hex log, 50 lines, directions from Tx/Rx, no times".
  std::string read_as;
  /// What was mended or skipped without a loss of traffic, such as packets that were captured twice.
  /// Of a log, also one line with what was taken for what, and each of `warnings`.
  std::vector<std::string> notes;
  /// Why the messages may not be those that the log means, each with the option that settles it.
  std::vector<std::string> warnings = {};
};

}  // namespace troupe
