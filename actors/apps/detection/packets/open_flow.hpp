#pragma once

#include <memory>

#include "actors/apps/detection/packets/content_reader.hpp"
#include "actors/apps/detection/packets/echo_pairs.hpp"

namespace troupe::detection {

struct flow_packet {
  flow_key key = {};  // The source is its sender.
  traffic_time time{0};
  std::uint32_t bytes = 0;          // with IP headers
  std::uint32_t payload_bytes = 0;  // on the wire
  std::string_view payload = {};    // as captured
  std::uint8_t flags = 0;
  bool is_incomplete = false;
  std::uint32_t echo_tag = 0;  // the identifier and the sequence number of an echo
};

/// Counts the packets of one flow, and gives them out as one record or in several parts.
class open_flow {
 public:
  /// Keeps up to `opening_bytes` of each direction's payload.
  void add(const flow_packet& packet, std::size_t opening_bytes);
  /// Returns the packets since the last call as a record. There must be some.
  [[nodiscard]] flow_record take_record();
  /// Returns a record for a DNS query that the flow's own record will not show. Call it before `add`.
  [[nodiscard]] std::optional<flow_record> further_question(const flow_packet& packet) const;

  [[nodiscard]] bool has_packets() const { return sides_[0].packets + sides_[1].packets > 0; }
  [[nodiscard]] bool is_answered() const { return sides_[0].was_heard && sides_[1].was_heard; }
  [[nodiscard]] bool is_closed() const;
  [[nodiscard]] bool is_tcp() const { return key_.transport == ip_tcp; }
  [[nodiscard]] traffic_time part_start() const { return start_; }
  [[nodiscard]] traffic_time last_seen() const { return end_; }
  /// The memory that payloads and echoes take.
  [[nodiscard]] std::size_t kept_bytes() const;

 private:
  // Welford's method. The owner keeps the count.
  struct moments {
    void add(float value, std::uint32_t count);
    [[nodiscard]] spread summary(std::uint32_t count) const;
    float min = 0, max = 0, mean = 0, squares = 0;
  };
  struct side {
    [[nodiscard]] flow_side take(bool has_flags);
    std::uint64_t bytes = 0;
    std::uint64_t payload_bytes = 0;
    traffic_time last_seen{0};
    std::uint32_t packets = 0;
    std::uint32_t data_packets = 0;
    moments sizes = {};
    moments gaps = {};
    // These outlast a part.
    std::uint32_t first_payload_bytes = 0;
    std::uint8_t flags = 0;
    bool was_heard = false;
    bool is_opening_complete = false;
  };
  struct payloads {
    void read_names(std::string_view request);
    std::array<std::string, 2> openings;
    std::string server_name;
    std::string http_host;
    std::string url;
  };

  [[nodiscard]] std::size_t sender_of(const flow_packet& packet) const;
  void begin(const flow_packet& packet);
  void add_payload(const flow_packet& packet, std::size_t sender, std::size_t opening_bytes);
  void add_echo(const flow_packet& packet, std::size_t sender);

  flow_key key_;
  bool is_continued_ = false;
  float response_seconds_ = missing;
  std::uint32_t incomplete_datagrams_ = 0;
  std::uint32_t rejected_logins_ = 0;
  traffic_time start_{0};
  traffic_time end_{0};
  std::array<side, 2> sides_;  // of the source and the target
  content_reader content_;
  std::unique_ptr<payloads> payloads_;
  std::unique_ptr<echo_pairs> echoes_;
};

}  // namespace troupe::detection
