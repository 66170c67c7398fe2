#pragma once

#include <troupe/result.hpp>

#include <bitset>
#include <vector>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Reads numbers in network order. Behind the end it returns nothing and 0, and remembers that.
struct netflow_cursor {
  byte_view rest;
  bool is_cut = false;

  byte_view take(std::size_t size);
  std::uint64_t number(std::size_t size);
};

struct netflow_field {
  static constexpr std::uint16_t variable_size = 65535;
  static constexpr std::uint16_t reverse = 512;  // is added to the elements of RFC 5103

  std::uint16_t element;  // by IANA's registry for IPFIX, below `reverse`; 0 is skipped
  std::uint16_t size;
};

/// What a record needs to know of its exporter.
struct netflow_clock {
  traffic_time export_time{0};
  std::optional<traffic_time> boot_time = {};
};

/// The values of one record of NetFlow or IPFIX. They refer to the bytes of its message.
class netflow_record {
 public:
  void read(std::span<const netflow_field> fields, netflow_cursor& cursor);

  /// One of how many packets was counted.
  [[nodiscard]] std::optional<float> sampling() const;
  /// The number of the sampler that a record names, or that options describe.
  [[nodiscard]] std::optional<std::uint64_t> sampler() const;
  [[nodiscard]] std::optional<traffic_time> boot_time() const;
  /// Whether it has the first bytes of one packet in place of addresses.
  [[nodiscard]] bool is_packet_sample() const;
  /// Returns `nullopt` if the record lacks an address, as those of options and of other layers do. The counts
  /// are not scaled.
  [[nodiscard]] std::optional<flow_record> flow(const netflow_clock& clock) const;

 private:
  /// The value of the first of these elements that the record has.
  [[nodiscard]] std::optional<std::uint64_t> number(std::initializer_list<int> elements) const;
  [[nodiscard]] byte_view bytes(int element) const;
  [[nodiscard]] std::optional<flow_key> key() const;
  [[nodiscard]] std::optional<flow_record> counts() const;
  /// `edge` is 0 for the start and 1 for the end.
  [[nodiscard]] std::optional<traffic_time> time(int edge, const netflow_clock& clock) const;

  static constexpr std::size_t elements_count = std::size_t{2} * netflow_field::reverse;
  std::array<byte_view, elements_count> values_;
  std::bitset<elements_count> is_present_;
};

}  // namespace troupe::detection
