#include "actors/discovery/ingest/tcp_framing.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/discovery/ingest/cutter.hpp"
#include "actors/discovery/ingest/framing_choice.hpp"

namespace troupe::ingest {
namespace {

frames::stream_sample beginning_of(const stream_sample& stream) {
  frames::stream_sample sample;
  for (std::size_t begin = 0; const stream_sample::packet_end& end : stream.packet_ends) {
    if (sample.is_full()) break;
    sample.add(as_text(stream.bytes).substr(begin, end.offset - begin),
               std::chrono::duration_cast<std::chrono::microseconds>(end.time));
    begin = end.offset;
  }
  return sample;
}

sender_samples samples_by_sender(const std::vector<stream_sample>& streams) {
  sender_samples samples;
  std::array<std::size_t, 2> bytes{};
  for (const stream_sample& stream : streams) {
    const std::size_t sender = stream.from_client ? 0 : 1;
    if (stream.bytes.empty() || bytes[sender] >= frames::stream_sample::max_bytes) continue;
    bytes[sender] += samples[sender].streams.emplace_back(beginning_of(stream)).bytes.size();
  }
  return samples;
}

// Counts the short packets. Behind some the other side sends, or a pause follows. Behind the others only the
// push flag says that a message ends, and a serial bridge sets it anywhere.
struct end_counts {
  explicit end_counts(const std::vector<stream_sample>& streams) {
    for (const stream_sample& stream : streams) add(stream.packet_ends);
  }

  void add(const std::vector<stream_sample::packet_end>& packets) {
    for (std::size_t i = 0; i < packets.size(); ++i) {
      const bool is_evident = packets[i].ends_turn || i + 1 == packets.size() ||
                              packets[i + 1].time - packets[i].time > stream_cutter::pause;
      const std::uint32_t size = packets[i].offset - (i == 0 ? 0 : packets[i - 1].offset);
      if (is_evident) ++evident;
      if (!is_evident && size < stream_cutter::min_full_packet_bytes) ++pushed;
    }
  }

  [[nodiscard]] bool may_be_arbitrary() const { return pushed >= 16 && pushed > 2 * evident; }
  [[nodiscard]] double evident_ratio() const {
    return pushed == 0 ? 1 : static_cast<double>(evident) / static_cast<double>(evident + pushed);
  }

  std::size_t evident = 0;
  std::size_t pushed = 0;
};

// A few packets are mostly one message with records in it, and so are lines of text.
bool is_worth_searching(const sender_sample& sample, const end_counts& ends) {
  constexpr std::size_t min_packets = 8;
  const auto is_long_and_binary = [&](const frames::stream_sample& stream) {
    return stream.pieces.size() >= min_packets &&
           (ends.may_be_arbitrary() ||
            !std::ranges::all_of(at_most(as_bytes(stream.bytes), 16), is_text_byte));
  };
  return std::ranges::any_of(sample.streams, is_long_and_binary);
}

// Against a rule that the packets confirm, only a checksum counts. TCP loses no bytes, so a rule without one
// must explain nearly all of them, unless they come from a serial line.
bool is_stronger(const frames::finding& found, const end_counts& ends, bool has_packet_rule) {
  if (found.checked_frames * 2 > found.frames)
    return found.doubt.empty() || ends.may_be_arbitrary();
  return !has_packet_rule && found.doubt.empty() &&
         (ends.may_be_arbitrary() || found.skipped_bytes * 50 <= found.bytes);
}

// Returns the search's rules as far as they beat the packets.
framing_choice search_streams(const std::vector<stream_sample>& streams, const end_counts& ends,
                              bool has_packet_rule) {
  sender_samples samples = samples_by_sender(streams);
  std::array<std::size_t, 2> sent_bytes{};
  for (std::size_t sender = 0; sender < 2; ++sender)
    for (const frames::stream_sample& stream : samples[sender].streams)
      sent_bytes[sender] += stream.bytes.size();
  for (sender_sample& sample : samples)
    if (!is_worth_searching(sample, ends)) sample.streams.clear();
  framing_choice choice = choose_framing(samples, {});
  for (std::size_t sender = 0; sender < 2; ++sender) {
    if (choice.rules[sender] && is_stronger(choice.findings[sender], ends, has_packet_rule))
      continue;
    choice.rules[sender].reset();
    // If this side has sent anything, the rule of the other one is not that of both.
    choice.findings[sender].bytes = sent_bytes[sender];
    if (!ends.may_be_arbitrary()) choice.findings[sender].doubt.clear();
  }
  return choice;
}

tcp_framing from_choice(const framing_choice& choice) {
  return {.rule = {.kind = framing::method::direction_and_pause,
                   .delimiter = {},
                   .text = choice.text()},
          .description = choice.description(),
          .doubt = choice.doubt(),
          .doubt_with_noise = choice.doubt(true)};
}

}  // namespace

tcp_framing choose_tcp_framing(const std::vector<stream_sample>& streams, std::string_view stated) {
  constexpr double min_confirmed_ratio = 0.9;
  tcp_framing by_packets{.rule = learn_framing(streams)};
  framing& rule = by_packets.rule;
  rule.text = simple_rule_text(rule);
  const bool has_packet_rule = !rule.text.empty();
  if (!stated.empty()) {
    const framing_choice choice =
        choose_framing(samples_by_sender(streams), *parse_sender_rules(stated));
    return choice.text() == rule.text ? by_packets : from_choice(choice);
  }
  if (has_packet_rule && confirmed_ratio(rule, streams) >= min_confirmed_ratio) return by_packets;
  const end_counts ends(streams);
  const framing_choice choice = search_streams(streams, ends, has_packet_rule);
  if (choice.rules[0] || choice.rules[1]) return from_choice(choice);
  if (has_packet_rule) return by_packets;
  rule.confidence = (1 + ends.evident_ratio()) / 2;
  by_packets.doubt = choice.doubt();
  return by_packets;
}

}  // namespace troupe::ingest
