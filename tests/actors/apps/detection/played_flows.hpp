#pragma once

#include <gtest/gtest.h>

#include <cmath>

#include "actors/apps/detection/pipeline.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"

namespace troupe::detection::played {

using namespace std::chrono_literals;

/// 10.0.0.0 plus the number.
inline address host(int number) {
  const auto byte = [&](int shift) { return static_cast<std::uint8_t>(number >> shift); };
  return address::from_bytes(std::array<std::uint8_t, 4>{10, byte(16), byte(8), byte(0)});
}

/// A SYN without a response.
inline flow_record attempt(int source, int target, int port) {
  return {.key = {host(source), host(target), 50'000, static_cast<std::uint16_t>(port), ip_tcp},
          .sent = {.packets = 1, .bytes = 40, .payload_bytes = 0, .flags = tcp_syn},
          .received = {.packets = 0, .bytes = 0, .payload_bytes = 0, .flags = 0}};
}

inline flow_record session(int source, int target, int port, const std::string& protocol = "") {
  flow_record record = attempt(source, target, port);
  record.sent = record.received = {
      .packets = 8, .bytes = 1320, .payload_bytes = 1000, .flags = tcp_syn | tcp_ack | tcp_fin};
  record.protocol = protocol;
  return record;
}

inline flow_record question(const std::string& name, std::uint16_t type = 1) {
  return {.key = {host(1), host(2), 50'000, 53, ip_udp},
          .kind = record_kind::dns_message,
          .dns = dns_question{name, type}};
}

/// A pipeline with the statistics engine, and a clock for its records.
struct traffic {
  explicit traffic(std::size_t max_tracked = 10'000)
      : flows({.engines = {{"statistics",
                            [](const batch_ptr& batch) { return evaluate_statistics(*batch); }}},
               .max_tracked = max_tracked,
               .on_opened = [this](const incident& alert) { opened.push_back(alert); },
               .on_batch = [this](const flow_batch& batch) { row = batch.back().features; }}) {}

  /// Adds `make(serial)` so many times, and returns the detectors of the incidents that this opens.
  std::string play(int count, traffic_time gap, const std::function<flow_record(int)>& make) {
    const std::size_t known = opened.size();
    while (count-- > 0) {
      flow_record record = make(++serial);
      record.start = record.end = now += gap;
      flows.add(std::move(record));
    }
    flows.flush();
    std::string detectors;
    for (const incident& alert : std::span(opened).subspan(known))
      detectors += alert.reasons.front().detector;
    return detectors;
  }
  std::string play(int count, traffic_time gap, const flow_record& record) {
    return play(count, gap, [&](int) { return record; });
  }

  pipeline flows;
  std::vector<incident> opened;
  feature_row row;  // of the last record
  traffic_time now = 1000h;
  int serial = 100;
};

}  // namespace troupe::detection::played
