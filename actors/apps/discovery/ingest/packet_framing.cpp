#include "actors/apps/discovery/ingest/packet_framing.hpp"

#include <troupe/support/text.hpp>

#include <map>

#include "actors/apps/discovery/ingest/traced_cutter.hpp"

namespace troupe::ingest {
namespace {

using flow_and_sender = std::pair<std::uint32_t, std::size_t>;

frames::piece_time time_of_packet(const pooled_message& packet) {
  return std::chrono::duration_cast<std::chrono::microseconds>(packet.time);
}

sender_samples samples_of_packets(const message_pool& packets, const sender_function& sender_of) {
  constexpr std::size_t min_packets = 8;
  std::map<flow_and_sender, frames::stream_sample> streams;
  for (const pooled_message& packet : packets.messages())
    streams[{packet.flow, sender_of(packet)}].add(as_text(packets.bytes_of(packet)),
                                                  time_of_packet(packet));
  sender_samples samples;
  for (auto& [key, stream] : streams)
    if (stream.pieces.size() >= min_packets)
      samples[key.second].streams.push_back(std::move(stream));
  return samples;
}

}  // namespace

framing_choice choose_packet_framing(const message_pool& packets, const sender_function& sender_of,
                                     const sender_rules& stated) {
  const sender_samples samples = samples_of_packets(packets, sender_of);
  framing_choice choice = choose_framing(samples, stated);
  for (std::size_t sender = 0; sender < 2; ++sender) {
    std::optional<frames::framing>& rule = choice.rules[sender];
    if (!rule) continue;
    const frames::finding found = stated[sender]
                                      ? frames::evaluate_framing(samples[sender].streams, *rule)
                                      : choice.findings[sender];
    if (!found.doubt.empty()) rule.reset();
  }
  return choice;
}

message_pool cut_packets(const message_pool& packets, const sender_function& sender_of,
                         const sender_rules& rules, std::uint64_t seed) {
  message_pool cut;
  std::uint64_t serial = 0;
  const auto keep = [&](std::string_view bytes, part_kind /*kind*/, pooled_message origin) {
    origin.serial = ++serial;
    cut.add(origin, as_bytes(bytes), seed);
  };
  std::map<flow_and_sender, traced_cutter<pooled_message>> cutters;
  for (const pooled_message& packet : packets.messages()) {
    const std::size_t sender = sender_of(packet);
    const std::string_view bytes = as_text(packets.bytes_of(packet));
    const std::optional<frames::framing>& rule = rules[sender];
    if (!rule) {
      keep(bytes, part_kind::stray_piece, packet);
      continue;
    }
    auto& cutter = cutters.try_emplace({packet.flow, sender}, *rule).first->second;
    cutter.add(bytes, time_of_packet(packet), packet);
    cutter.drain(false, keep);
  }
  for (auto& [key, cutter] : cutters) cutter.drain(true, keep);
  return cut;
}

}  // namespace troupe::ingest
