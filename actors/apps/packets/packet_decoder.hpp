#pragma once

#include <functional>
#include <map>

#include "actors/apps/packets/bluetooth.hpp"
#include "actors/apps/packets/duplicate_filter.hpp"
#include "actors/apps/packets/fragments.hpp"

namespace troupe::ingest {

/// Opens packets layer by layer, through fragments and tunnels, and passes the innermost payloads to a sink.
/// It skips copies, and mends a wrong link type. It knows nothing of flows.
class packet_decoder {
 public:
  using sink = std::function<void(const decoded_packet&)>;

  /// `rejected` counts the packets that cannot be opened, and must outlive the decoder.
  packet_decoder(sink on_packet, tally& rejected)
      : on_packet_(std::move(on_packet)), rejected_(rejected), bluetooth_(rejected) {}

  void add(const raw_packet& packet);
  /// Passes on the beginnings of the datagrams that still lack fragments.
  void finish();
  /// Returns sentences for `ingest_report::notes`.
  [[nodiscard]] std::vector<std::string> notes() const;

 private:
  [[nodiscard]] std::uint32_t true_link_type(const raw_packet& packet);
  void add_frame(const frame& content, const packet_origin& origin);
  void add_reassembled(const reassembled_datagram& datagram);
  void add_transport(ip_packet packet, const packet_origin& origin);
  void add_udp(decoded_packet datagram, std::uint32_t stated_bytes);
  void reject(const rejection& rejection, const packet_origin& origin, std::uint64_t bytes);

  sink on_packet_;
  tally& rejected_;
  bluetooth_decoder bluetooth_;
  fragment_table fragments_;
  duplicate_filter duplicates_;
  std::uint64_t copies_ = 0;
  std::map<std::uint32_t, std::uint32_t> true_link_types_;  // by the type that the file states
  int remaining_guesses_ = 64;  // Among many packets, some would look like IP by chance.
};

}  // namespace troupe::ingest
