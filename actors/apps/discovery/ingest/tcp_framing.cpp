#include "actors/apps/discovery/ingest/tcp_framing.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/carriers/carrier.hpp"
#include "actors/apps/discovery/ingest/frames/packet_fit.hpp"

namespace troupe::ingest {
namespace {

using frames::stream_sample;

sender_samples samples_by_sender(const tcp_samples& all) {
  sender_samples samples;
  std::array<std::size_t, 2> bytes{};
  for (std::size_t i = 0; i < all.streams.size(); ++i) {
    const std::size_t sender = all.from_client[i] ? 0 : 1;
    if (all.streams[i].bytes.empty() || bytes[sender] >= stream_sample::max_bytes) continue;
    bytes[sender] += samples[sender].streams.emplace_back(all.streams[i]).bytes.size();
  }
  return samples;
}

// Counts the short packets. Behind some the other side sends, or a pause follows. Behind the others only the
// push flag says that a message ends, and a serial bridge sets it anywhere.
struct end_counts {
  explicit end_counts(const std::vector<stream_sample>& streams) {
    for (const stream_sample& stream : streams) add(stream.pieces);
  }

  void add(const std::vector<stream_sample::piece>& packets) {
    for (std::size_t i = 0; i < packets.size(); ++i) {
      const bool is_evident = packets[i].ends_turn || i + 1 == packets.size() ||
                              *packets[i + 1].time - *packets[i].time > stream_cutter::pause;
      const std::size_t size = packets[i].end - (i == 0 ? 0 : packets[i - 1].end);
      if (is_evident) ++evident;
      if (!is_evident && size < frames::min_full_packet_bytes) ++pushed;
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
  const auto is_long_and_binary = [&](const stream_sample& stream) {
    return stream.pieces.size() >= min_packets &&
           (ends.may_be_arbitrary() ||
            !std::ranges::all_of(at_most(as_bytes(stream.bytes), 16), is_text_byte));
  };
  return std::ranges::any_of(sample.streams, is_long_and_binary);
}

// Whether a rule is better than turns, pauses and push flags. TCP loses no bytes, so a rule without a checksum
// must explain nearly all of them, unless they come from a serial line.
bool is_stronger(const frames::finding& found, const end_counts& ends) {
  if (found.checked_frames * 2 > found.frames)
    return found.doubt.empty() || ends.may_be_arbitrary();
  return found.doubt.empty() &&
         (ends.may_be_arbitrary() || found.skipped_bytes * 50 <= found.bytes);
}

// Returns the doubt that a rule leaves which was not taken. Records within messages recur too, and may have
// checksums. But they seldom both fill the stream and go on in the next packet.
std::string doubt_about_packets(const frames::finding& found) {
  const bool is_evident = found.checked_frames * 2 > found.frames && found.evidence_bits > 64 &&
                          found.skipped_bytes * 4 <= found.bytes;
  if (!is_evident || !found.ignores_pieces) return {};
  return concat({"the bytes may have the framing ", frames::to_string(*found.rule)});
}

framing_choice search_streams(sender_samples samples, const end_counts& ends,
                              const std::vector<frames::packet_fit>& fits) {
  const std::array has_sent{!samples[0].streams.empty(), !samples[1].streams.empty()};
  for (sender_sample& sample : samples) {
    if (!is_worth_searching(sample, ends)) sample.streams.clear();
    sample.options = {.ends_may_be_arbitrary = ends.may_be_arbitrary(), .packet_fits = fits};
  }
  framing_choice choice = choose_framing(samples, {});
  for (std::size_t sender = 0; sender < 2; ++sender) {
    frames::finding& found = choice.findings[sender];
    // If this side has sent anything, the rule of the other one is not that of both.
    found.bytes = std::max<std::size_t>(found.bytes, has_sent[sender] ? 1 : 0);
    if (has_sent[sender] && choice.rules[sender] && is_stronger(found, ends)) continue;
    choice.rules[sender].reset();
    if (!ends.may_be_arbitrary()) found.doubt = doubt_about_packets(found);
  }
  return choice;
}

framing from_packet_fit(const frames::packet_fit& fit) {
  const std::optional<frames::length_field>& length = fit.rule.length;
  framing rule{.kind = length ? framing::method::length_prefix : framing::method::delimiter,
               .delimiter = fit.rule.end,
               .explained_share = fit.explained_ratio,
               .text = frames::to_string(fit.rule)};
  if (!length) return rule;
  rule.offset = static_cast<std::uint32_t>(length->offset);
  rule.width = static_cast<std::uint32_t>(length->width);
  rule.little_endian = length->little_endian;
  rule.bias = length->bias;
  return rule;
}

std::shared_ptr<const sender_marks> marks_of(const tcp_samples& samples,
                                             const frames::framing& rule) {
  if (!rule.length) return nullptr;
  std::array<std::vector<const stream_sample*>, 2> streams;
  for (std::size_t i = 0; i < samples.streams.size(); ++i)
    streams[samples.from_client[i] ? 0 : 1].push_back(&samples.streams[i]);
  return std::make_shared<sender_marks>(sender_marks{frames::start_mark(streams[0], *rule.length),
                                                     frames::start_mark(streams[1], *rule.length)});
}

constexpr std::string_view mqtt_framing = "length=varint@1";

// The length of MQTT has one byte up to 127, which the search finds, and more from there on.
bool has_long_mqtt_packets(const std::vector<stream_sample>& streams) {
  const frames::length_field length{.offset = 1, .is_varint = true};
  std::size_t mqtt_bytes = 0;
  std::size_t other_bytes = 0;
  bool has_long_packet = false;
  for (const stream_sample& stream : streams) {
    std::string_view rest = stream.bytes;
    const bool is_mqtt = carriers::begins_mqtt(rest) || carriers::continues_mqtt(rest);
    (is_mqtt ? mqtt_bytes : other_bytes) += rest.size();
    for (std::size_t size = 1; is_mqtt && size > 0 && !has_long_packet;) {
      size = frames::stated_size(length, rest).value_or(0);
      has_long_packet = size > 2 + 127;
      rest.remove_prefix(std::min(size, rest.size()));
    }
  }
  return has_long_packet && mqtt_bytes > other_bytes;
}

// Cuts the samples on trial. If more bytes follow, those that wait for them count for neither side.
frame_surplus surplus_of(const tcp_samples& samples, std::string_view stated) {
  const framing rule{
      .kind = framing::method::direction_and_pause, .delimiter = {}, .text = std::string(stated)};
  frame_surplus surplus{};
  for (std::size_t i = 0; i < samples.streams.size(); ++i) {
    const stream_sample& stream = samples.streams[i];
    std::int64_t& bytes = surplus[samples.from_client[i] ? 0 : 1];
    const stream_cutter::sink count = [&](const cut_message& frame) {
      bytes += static_cast<std::int64_t>(frame.wire_bytes);
    };
    stream_cutter cutter(rule, stream_cutter::min_limit_bytes);
    for (std::size_t begin = 0; const stream_sample::piece& packet : stream.pieces) {
      stream_piece piece;
      piece.bytes = as_bytes(stream.bytes).subspan(begin, packet.end - begin);
      piece.starts_stream = begin == 0 && stream.starts_stream;
      piece.origin.time = *packet.time;
      cutter.feed(piece, samples.from_client[i], count);
      begin = packet.end;
    }
    if (samples.is_complete) cutter.finish(count);
    bytes -= static_cast<std::int64_t>(skipped_bytes_of(cutter));
  }
  return surplus;
}

// Removes the stated rules that do not fit, and returns the notes about them.
std::vector<std::string> keep_fitting_rules(framing_choice& choice, const tcp_samples& samples) {
  std::vector<std::string> notes =
      drop_unfit_rules(choice.rules, surplus_of(samples, choice.text()));
  // A side that sent nothing does not make up for one that the rule misfits or leaves out.
  for (std::size_t sender = 0; sender < 2 && (samples.is_complete || !notes.empty()); ++sender)
    if (choice.findings[sender].bytes == 0) choice.rules[sender].reset();
  return notes;
}

}  // namespace

std::uint64_t skipped_bytes_of(stream_cutter& cutter) {
  std::uint64_t bytes = 0;
  for (const unused_input& skipped : cutter.unused().records())
    if (skipped.reason != padding_reason) bytes += skipped.bytes;
  return bytes;
}

void add_stream_samples(const conversation& flow, tcp_samples& samples) {
  std::optional<std::size_t> open_samples[2];
  std::size_t offset = 0;
  const auto& held_pieces = flow.tcp->held_pieces;
  for (std::size_t i = 0; i < held_pieces.size(); ++i) {
    const auto& held = held_pieces[i];
    auto& open_sample = open_samples[held.from_a ? 0 : 1];
    if (!open_sample || held.piece.gap_before || held.piece.starts_stream) {
      open_sample = samples.streams.size();
      samples.streams.emplace_back().starts_stream = held.piece.starts_stream;
      samples.from_client.push_back(held.from_a == a_is_client(flow));
    }
    auto& sample = samples.streams[*open_sample];
    const auto bytes = byte_view(flow.tcp->held_bytes).subspan(offset, held.size);
    sample.bytes += as_text(bytes);
    const bool ends_turn = i + 1 == held_pieces.size() || held_pieces[i + 1].from_a != held.from_a;
    const auto time = std::chrono::duration_cast<std::chrono::microseconds>(held.piece.origin.time);
    sample.pieces.push_back({sample.bytes.size(), time, ends_turn});
    offset += held.size;
  }
}

tcp_framing choose_tcp_framing(const tcp_samples& samples, std::string_view stated) {
  const bool is_stated = !trimmed(stated).empty();
  if (stated.empty() && has_long_mqtt_packets(samples.streams)) stated = mqtt_framing;
  const std::vector<frames::packet_fit> fits = frames::packet_candidates(samples.streams);
  const end_counts ends(samples.streams);
  framing_choice choice =
      stated.empty() ? search_streams(samples_by_sender(samples), ends, fits)
                     : choose_framing(samples_by_sender(samples), *parse_sender_rules(stated));
  for (const std::string text = choice.text(); const frames::packet_fit& fit : fits)
    if (frames::to_string(fit.rule) == text)
      return {.rule = from_packet_fit(fit),
              .expects_packet_ends = stated.empty() && fit.confirmed_ratio >= 0.5,
              .marks = marks_of(samples, fit.rule)};
  std::vector<std::string> notes;
  if (is_stated) notes = keep_fitting_rules(choice, samples);
  framing rule{
      .kind = framing::method::direction_and_pause, .delimiter = {}, .text = choice.text()};
  if (rule.text.empty()) rule.confidence = (1 + ends.evident_ratio()) / 2;
  return {.rule = std::move(rule), .choice = std::move(choice), .notes = std::move(notes)};
}

}  // namespace troupe::ingest
