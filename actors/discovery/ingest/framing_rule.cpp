#include "actors/discovery/ingest/framing_rule.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "actors/discovery/ingest/frames/framing.hpp"

namespace troupe::ingest {

namespace {

constexpr std::uint32_t offset_limit = 20;  // BGP has its length behind a marker of 16 bytes
constexpr std::int64_t bias_limit = 64;
constexpr std::size_t biases_tried = 3;
constexpr double min_explained_ratio = 0.98;
constexpr double min_turn_ratio = 0.7;   // below 1, because pipelined requests overlap
constexpr std::size_t starts_tried = 8;  // for streams that begin inside a message

// How well a rule fits some streams.
struct rule_fit {
  std::uint64_t explained = 0;
  std::uint64_t unexplained = 0;
  std::uint64_t messages = 0;
  std::uint64_t confirmed = 0;  // messages that end where a packet ends
  std::uint64_t header_only = 0;
  std::uint64_t packets = 0;
  std::uint64_t turns = 0;
  std::uint64_t turns_matched = 0;    // turns at which a message ends
  std::set<std::uint64_t> lengths{};  // of confirmed messages, up to 8 per stream
  std::uint64_t torn = 0;             // packets that begin within a message
  std::uint64_t torn_alike = 0;       // those of them that begin as the first message does
  bool broken = false;

  void add(const rule_fit& other) {
    explained += other.explained;
    unexplained += other.unexplained;
    messages += other.messages;
    confirmed += other.confirmed;
    header_only += other.header_only;
    packets += other.packets;
    turns += other.turns;
    torn += other.torn;
    torn_alike += other.torn_alike;
    turns_matched += other.turns_matched;
    lengths.insert(other.lengths.begin(), other.lengths.end());
  }

  [[nodiscard]] double explained_ratio() const {
    const auto total = explained + unexplained;
    return total == 0 ? 0 : static_cast<double>(explained) / static_cast<double>(total);
  }

  [[nodiscard]] double confirmed_ratio() const {
    return messages == 0 ? 0 : static_cast<double>(confirmed) / static_cast<double>(messages);
  }

  // A rule is convincing if enough messages of different lengths end where packets end, and many
  // more than expected by chance. It must not split packets into many tiny messages, because some
  // rule always does that. `always_plausible` is set for length fields of one byte, of which every
  // value is a plausible length.
  [[nodiscard]] bool is_convincing(bool always_plausible) const {
    const bool has_evidence =
        (confirmed >= 4 && lengths.size() >= 3) || (confirmed >= 8 && lengths.size() >= 2);
    if (!has_evidence || explained_ratio() < min_explained_ratio) return false;
    const double expected_by_chance = static_cast<double>(packets) * static_cast<double>(messages) /
                                      static_cast<double>(explained);
    if (static_cast<double>(confirmed) < 3 * expected_by_chance) return false;
    const bool shreds_packets =
        confirmed_ratio() < 0.2 && (always_plausible || header_only * 20 > messages);
    return !shreds_packets &&
           static_cast<double>(turns_matched) >= min_turn_ratio * static_cast<double>(turns);
  }
};

// Compares the ends of messages with the ends of packets, from the beginning of a stream on.
class packet_end_cursor {
 public:
  packet_end_cursor(const stream_sample& sample, std::size_t start)
      : packet_ends_(sample.packet_ends),
        bytes_(as_text(sample.bytes)),
        opening_(bytes_.substr(start, 3)) {
    while (next_ < packet_ends_.size() && packet_ends_[next_].offset <= start) ++next_;
  }

  // Records a message of `length` bytes that ends at `end`.
  void add_message(std::size_t end, std::uint64_t length, rule_fit& fit) {
    constexpr std::size_t lengths_kept = 8;
    ++fit.messages;
    advance_to(end, fit);
    if (next_ >= packet_ends_.size() || packet_ends_[next_].offset != end) return;
    ++fit.confirmed;
    fit.turns += packet_ends_[next_].ends_turn ? 1U : 0U;
    fit.turns_matched += packet_ends_[next_].ends_turn ? 1U : 0U;
    if (fit.lengths.size() < lengths_kept) fit.lengths.insert(length);
    ++next_;
  }

  // Skips the packets that end before `end`, because no message ends there.
  void advance_to(std::size_t end, rule_fit& fit) {
    for (; next_ < packet_ends_.size() && packet_ends_[next_].offset < end; ++next_) {
      fit.turns += packet_ends_[next_].ends_turn ? 1U : 0U;
      ++fit.torn;
      // Zeros fill data too.
      if (bytes_.substr(packet_ends_[next_].offset).starts_with(opening_) &&
          opening_.find_first_not_of('\0') != opening_.npos)
        ++fit.torn_alike;
    }
  }

 private:
  const std::vector<stream_sample::packet_end>& packet_ends_;
  std::string_view bytes_;
  std::string_view opening_;
  std::size_t next_ = 0;
};

rule_fit evaluate_from(const framing& rule, const stream_sample& sample, std::size_t start) {
  constexpr std::uint64_t min_messages_before_cut = 3;
  rule_fit fit;
  packet_end_cursor packet_ends(sample, start);
  const auto bytes = byte_view(sample.bytes);
  std::size_t offset = start;
  while (offset < bytes.size()) {
    const auto length = message_length(rule, bytes.subspan(offset));
    if (!length) {
      fit.broken = true;
      break;
    }
    if (*length == 0 || *length > bytes.size() - offset) break;
    offset += *length;
    packet_ends.add_message(offset, *length, fit);
    if (*length == rule.offset + rule.width) ++fit.header_only;
  }
  fit.explained = offset - start;
  fit.packets = sample.packet_ends.size();
  packet_ends.advance_to(bytes.size(), fit);
  // The capture may end inside a message. The incomplete message does not count as unexplained, but
  // only if the rule fitted several messages before it.
  const bool cut = !fit.broken && fit.messages >= min_messages_before_cut;
  if (!cut) fit.unexplained = bytes.size() - offset;
  return fit;
}

// A stream that was not captured from its beginning may begin inside a message. Then the ends of
// the first packets are tried as starting points, because messages often begin with a packet.
rule_fit evaluate_any_start(const framing& rule, const stream_sample& sample) {
  const auto is_understood = [](const rule_fit& fit) {
    return !fit.broken && fit.unexplained == 0 && fit.messages > 0;
  };
  auto first = evaluate_from(rule, sample, 0);
  if (sample.starts_stream || is_understood(first)) return first;
  for (std::size_t i = 0; i < std::min(sample.packet_ends.size(), starts_tried); ++i) {
    auto later = evaluate_from(rule, sample, sample.packet_ends[i].offset);
    if (is_understood(later)) return later;
  }
  return first;
}

rule_fit evaluate(const framing& rule, const std::vector<stream_sample>& streams,
                  std::uint64_t total) {
  rule_fit total_fit;
  const auto max_unexplained =
      static_cast<std::uint64_t>((1 - min_explained_ratio) * static_cast<double>(total)) + 1;
  for (const auto& sample : streams) {
    auto fit = evaluate_any_start(rule, sample);
    if (fit.broken) fit.unexplained = sample.bytes.size();
    total_fit.add(fit);
    if (total_fit.unexplained > max_unexplained) break;
  }
  return total_fit;
}

// Returns the values of `framing::bias` to try: the end of the length field, 0, and the most
// frequent differences between a packet's size and its value at the rule's offset.
std::vector<std::int64_t> likely_biases(const framing& rule,
                                        const std::vector<stream_sample>& streams) {
  std::array<std::uint32_t, 2 * bias_limit + 1> votes{};
  for (const auto& sample : streams) {
    std::uint32_t begin = 0;
    for (const auto& packet_end : sample.packet_ends) {
      const auto piece = byte_view(sample.bytes).subspan(begin, packet_end.offset - begin);
      begin = packet_end.offset;
      if (piece.size() < rule.offset + rule.width) continue;
      const auto value = load(piece.subspan(rule.offset), rule.width, rule.little_endian);
      if (value > max_message_bytes) continue;
      const auto bias = static_cast<std::int64_t>(piece.size()) - static_cast<std::int64_t>(value);
      if (bias >= -bias_limit && bias <= bias_limit) {
        ++votes[static_cast<std::size_t>(bias + bias_limit)];
      }
    }
  }
  std::vector<std::int64_t> biases = {static_cast<std::int64_t>(rule.offset + rule.width), 0};
  for (std::size_t i = 0; i < biases_tried; ++i) {
    const auto top_vote = std::max_element(votes.begin(), votes.end());
    if (*top_vote < 2) break;
    *top_vote = 0;
    const auto bias = (top_vote - votes.begin()) - bias_limit;
    if (std::find(biases.begin(), biases.end(), bias) == biases.end()) biases.push_back(bias);
  }
  return biases;
}

struct candidate {
  framing rule;
  rule_fit fit;
};

void keep_better(std::optional<candidate>& best, const framing& rule, rule_fit fit) {
  // Constant bytes pass for the length of messages of nearly one size, and lead past the start of the others.
  const bool misses_starts = fit.torn_alike >= 2 && fit.torn_alike * 2 > fit.torn;
  if (misses_starts || !fit.is_convincing(rule.width == 1)) return;
  const auto better = [&] {
    if (fit.explained_ratio() != best->fit.explained_ratio())
      return fit.explained_ratio() > best->fit.explained_ratio();
    return fit.confirmed_ratio() > best->fit.confirmed_ratio();
  };
  if (!best || better()) best = candidate{rule, std::move(fit)};
}

// The order matters, because the first of equally good rules is kept. A wide little-endian field is
// tried before its low half, which would fail for longer messages. A wide big-endian field is tried
// before its low half only at offset 0, because elsewhere its high half may be a separate field.
std::vector<framing> candidate_rules() {
  std::vector<framing> rules;
  const auto add = [&](std::uint32_t width, std::uint32_t offset, bool little_endian) {
    framing rule;
    rule.kind = framing::method::length_prefix;
    rule.width = width;
    rule.offset = offset;
    rule.little_endian = little_endian;
    rules.push_back(rule);
  };
  const auto add_from = [&](std::uint32_t width, std::uint32_t offset, bool little_endian) {
    for (; offset <= offset_limit; offset += 2) add(width, offset, little_endian);
  };
  add(4, 0, false);
  // A small number can often be read at two offsets. Even ones are more likely, so they come first.
  add_from(2, 0, false);
  add_from(4, 0, true);
  add_from(2, 1, false);
  add(3, 0, true);
  add_from(4, 1, true);
  for (const std::uint32_t first : {0U, 1U}) add_from(2, first, true);
  for (const std::uint32_t first : {0U, 1U}) add_from(4, first, false);
  for (const std::uint32_t first : {0U, 1U}) add_from(3, first, false);
  for (const std::uint32_t first : {0U, 1U}) add_from(3, first, true);
  for (std::uint32_t offset = 0; offset <= offset_limit; ++offset) add(1, offset, false);
  return rules;
}

std::optional<candidate> best_length_prefix(const std::vector<stream_sample>& streams,
                                            std::uint64_t total) {
  std::optional<candidate> best;
  for (auto rule : candidate_rules()) {
    for (const auto bias : likely_biases(rule, streams)) {
      rule.bias = bias;
      keep_better(best, rule, evaluate(rule, streams, total));
    }
  }
  return best;
}

rule_fit evaluate_delimiter(std::string_view delimiter, const stream_sample& sample) {
  rule_fit fit;
  packet_end_cursor packet_ends(sample, 0);
  const std::string_view text(reinterpret_cast<const char*>(sample.bytes.data()),
                              sample.bytes.size());
  std::size_t begin = 0;
  for (auto position = text.find(delimiter); position != text.npos;
       position = text.find(delimiter, begin)) {
    const auto end = position + delimiter.size();
    packet_ends.add_message(end, end - begin, fit);
    begin = end;
  }
  packet_ends.advance_to(text.size(), fit);
  fit.explained = begin;
  fit.packets = sample.packet_ends.size();
  fit.unexplained = text.size() - begin;
  return fit;
}

// A delimiter inside a message, such as a line end, does not end the message. So at least half of
// the delimiters must stand at the end of a packet.
std::optional<candidate> best_delimiter(const std::vector<stream_sample>& streams) {
  using namespace std::string_view_literals;
  constexpr double min_confirmed_ratio = 0.5;
  for (const auto delimiter : {"\r\n\r\n"sv, "\r\n"sv, "\n"sv, "\0"sv, "\r"sv}) {
    rule_fit fit;
    for (const auto& sample : streams) fit.add(evaluate_delimiter(delimiter, sample));
    const bool ends_with_packets = static_cast<double>(fit.confirmed) >=
                                   min_confirmed_ratio * static_cast<double>(fit.messages);
    if (!ends_with_packets || !fit.is_convincing(false)) continue;
    framing rule;
    rule.kind = framing::method::delimiter;
    rule.delimiter = delimiter;
    return candidate{rule, fit};
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> message_length(const framing& rule, byte_view bytes) {
  if (bytes.size() < rule.offset + std::size_t{rule.width}) return 0;
  const auto value = load(bytes.subspan(rule.offset), rule.width, rule.little_endian);
  if (value > max_message_bytes) return std::nullopt;
  const auto length = static_cast<std::int64_t>(value) + rule.bias;
  if (length < static_cast<std::int64_t>(rule.offset + rule.width)) return std::nullopt;
  return static_cast<std::uint64_t>(length);
}

framing learn_framing(const std::vector<stream_sample>& streams) {
  std::uint64_t total = 0;
  for (const auto& sample : streams) total += sample.bytes.size();
  auto best = best_length_prefix(streams, total);
  if (!best) best = best_delimiter(streams);
  framing rule;
  rule.kind = framing::method::direction_and_pause;
  if (!best) return rule;
  best->rule.explained_share = best->fit.explained_ratio();
  return best->rule;
}

double confirmed_ratio(const framing& rule, const std::vector<stream_sample>& streams) {
  rule_fit fit;
  for (const auto& sample : streams)
    fit.add(rule.kind == framing::method::delimiter ? evaluate_delimiter(rule.delimiter, sample)
                                                    : evaluate_any_start(rule, sample));
  return fit.confirmed_ratio();
}

std::string simple_rule_text(const framing& rule) {
  if (rule.kind == framing::method::delimiter) return frames::to_string({.end = rule.delimiter});
  if (rule.kind != framing::method::length_prefix) return {};
  return frames::to_string({.length = frames::length_field{.offset = rule.offset,
                                                           .width = rule.width,
                                                           .little_endian = rule.little_endian,
                                                           .bias = rule.bias}});
}

}  // namespace troupe::ingest
