#include "actors/apps/discovery/ingest/frames/packet_fit.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {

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
  std::uint64_t torn_alike = 0;       // those of them that begin as an earlier message does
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
  // rule always does that.
  [[nodiscard]] bool is_convincing(const framing& rule) const {
    const bool has_evidence =
        (confirmed >= 4 && lengths.size() >= 3) || (confirmed >= 8 && lengths.size() >= 2);
    if (!has_evidence || explained_ratio() < min_explained_ratio) return false;
    const double expected_by_chance = static_cast<double>(packets) * static_cast<double>(messages) /
                                      static_cast<double>(explained);
    if (static_cast<double>(confirmed) < 3 * expected_by_chance) return false;
    // Constant bytes pass for the length of messages of nearly one size, and lead past the start of the others.
    // So does a byte that is constant in each type of a cycle. Packets may then be torn in other places too.
    const bool hides_many = torn_alike >= 8 && torn_alike * 8 > std::max(torn / 2, messages);
    if (rule.length && (hides_many || (torn_alike >= 2 && torn_alike * 2 > torn))) return false;
    // A delimiter also stands within messages, as a line end does. Every value of one byte is a plausible length.
    const bool shreds_packets =
        rule.length
            ? confirmed_ratio() < 0.2 && (rule.length->width == 1 || header_only * 20 > messages)
            : confirmed_ratio() < 0.5;
    return !shreds_packets &&
           static_cast<double>(turns_matched) >= min_turn_ratio * static_cast<double>(turns);
  }
};

// Compares the ends of messages with the ends of packets, from the beginning of a stream on.
class packet_end_cursor {
 public:
  packet_end_cursor(const stream_sample& sample, std::size_t start)
      : packet_ends_(sample.pieces), bytes_(sample.bytes) {
    remember_opening(start);
    while (next_ < packet_ends_.size() && packet_ends_[next_].end <= start) ++next_;
  }

  // Records a message of `length` bytes that ends at `end`.
  void add_message(std::size_t end, std::uint64_t length, rule_fit& fit) {
    constexpr std::size_t lengths_kept = 8;
    ++fit.messages;
    advance_to(end, fit);
    if (next_ >= packet_ends_.size() || packet_ends_[next_].end != end) return;
    ++fit.confirmed;
    fit.turns += packet_ends_[next_].ends_turn ? 1U : 0U;
    fit.turns_matched += packet_ends_[next_].ends_turn ? 1U : 0U;
    if (fit.lengths.size() < lengths_kept) fit.lengths.insert(length);
    remember_opening(end);
    ++next_;
  }

  // Skips the packets that end before `end`, because no message ends there.
  void advance_to(std::size_t end, rule_fit& fit) {
    for (; next_ < packet_ends_.size() && packet_ends_[next_].end < end; ++next_) {
      fit.turns += packet_ends_[next_].ends_turn ? 1U : 0U;
      ++fit.torn;
      const std::uint32_t opening = opening_at(packet_ends_[next_].end);
      // Zeros fill data too.
      if (opening != 0 && openings_[opening % openings_.size()] == opening) ++fit.torn_alike;
    }
  }

 private:
  [[nodiscard]] std::uint32_t opening_at(std::size_t offset) const {
    return offset + 3 > bytes_.size() ? 0 : read_unsigned(bytes_.substr(offset, 3), false);
  }

  void remember_opening(std::size_t offset) {
    const std::uint32_t opening = opening_at(offset);
    openings_[opening % openings_.size()] = opening;
  }

  const std::vector<stream_sample::piece>& packet_ends_;
  std::string_view bytes_;
  std::array<std::uint32_t, 61>
      openings_{};  // the first bytes of recent messages that begin a packet
  std::size_t next_ = 0;
};

// It gives up after more than `max_header_only` messages without data.
rule_fit evaluate_from(const framing& rule, const stream_sample& sample, std::size_t start,
                       std::uint64_t max_header_only) {
  constexpr std::uint64_t min_messages_before_cut = 3;
  constexpr std::size_t block_bytes = 4096;
  rule_fit fit;
  packet_end_cursor packet_ends(sample, start);
  const std::string_view bytes = sample.bytes;
  frame_cutter cutter(rule, packet_start::at_frame);
  std::size_t offset = start;  // behind the last frame
  for (std::size_t added = start; !fit.broken;) {
    const std::optional<stream_part> part = cutter.take(false);
    if (!part && added >= bytes.size()) break;
    if (!part) cutter.add(bytes.substr(std::exchange(added, added + block_bytes), block_bytes));
    fit.broken = part && !part->is_frame;
    if (!part || fit.broken || part->is_open) continue;
    const std::size_t end = start + part->offset + part->bytes.size();
    const std::size_t size = end - std::exchange(offset, end);
    packet_ends.add_message(end, size, fit);
    if (rule.length && size == rule.length->offset + rule.length->width) ++fit.header_only;
    fit.broken = fit.header_only > max_header_only;
  }
  fit.explained = offset - start;
  fit.packets = sample.pieces.size();
  packet_ends.advance_to(bytes.size(), fit);
  // The capture may end inside a message. It does not count as unexplained if a length announces
  // it, and has fitted several messages before.
  const bool is_cut = rule.length && !fit.broken && fit.messages >= min_messages_before_cut;
  if (!is_cut) fit.unexplained = bytes.size() - offset;
  return fit;
}

// A stream that was not captured from its beginning may begin inside a message. Then the ends of
// the first packets are tried as starting points, because messages often begin with a packet.
rule_fit evaluate_any_start(const framing& rule, const stream_sample& sample,
                            std::uint64_t max_header_only) {
  const auto is_understood = [](const rule_fit& fit) {
    return !fit.broken && fit.unexplained == 0 && fit.messages > 0;
  };
  auto first = evaluate_from(rule, sample, 0, max_header_only);
  if (sample.starts_stream || !rule.length || is_understood(first) ||
      first.header_only > max_header_only)
    return first;
  for (std::size_t i = 0; i < std::min(sample.pieces.size(), starts_tried); ++i) {
    auto later = evaluate_from(rule, sample, sample.pieces[i].end, max_header_only);
    if (is_understood(later)) return later;
  }
  return first;
}

rule_fit evaluate(const framing& rule, std::span<const stream_sample> streams, std::uint64_t total,
                  std::uint64_t packets) {
  rule_fit total_fit;
  const auto max_unexplained =
      static_cast<std::uint64_t>((1 - min_explained_ratio) * static_cast<double>(total)) + 1;
  // Every length fits zeros. With more such messages than this, `is_convincing` says that the rule shreds packets.
  const std::size_t header = rule.length ? rule.length->offset + rule.length->width : 1;
  const std::uint64_t max_header_only = std::max(5 * packets, total / header / 20);
  for (const auto& sample : streams) {
    auto fit = evaluate_any_start(rule, sample, max_header_only);
    if (fit.broken) fit.unexplained = sample.bytes.size();
    total_fit.add(fit);
    if (total_fit.unexplained > max_unexplained) break;
  }
  return total_fit;
}

// Returns the biases to try: the end of the length field, 0, and the most frequent differences
// between a packet's size and its value of the field.
std::vector<std::int64_t> likely_biases(const length_field& field,
                                        std::span<const stream_sample> streams) {
  std::array<std::uint32_t, 2 * bias_limit + 1> votes{};
  for (const stream_sample& sample : streams) {
    for (std::size_t begin = 0; const stream_sample::piece& piece : sample.pieces) {
      const auto packet = std::string_view(sample.bytes).substr(begin, piece.end - begin);
      begin = piece.end;
      if (packet.size() < field.offset + field.width) continue;
      const std::int64_t bias =
          std::ssize(packet) -
          read_unsigned(packet.substr(field.offset, field.width), field.little_endian);
      if (bias >= -bias_limit && bias <= bias_limit)
        ++votes[static_cast<std::size_t>(bias + bias_limit)];
    }
  }
  std::vector<std::int64_t> biases = {static_cast<std::int64_t>(field.offset + field.width), 0};
  for (std::size_t i = 0; i < biases_tried; ++i) {
    const auto top_vote = std::max_element(votes.begin(), votes.end());
    if (*top_vote < 2) break;
    *top_vote = 0;
    const auto bias = (top_vote - votes.begin()) - bias_limit;
    if (std::find(biases.begin(), biases.end(), bias) == biases.end()) biases.push_back(bias);
  }
  return biases;
}

// What a program writes at once goes on behind a full packet.
std::vector<std::string_view> writes_of(const stream_sample& sample) {
  std::vector<std::string_view> writes;
  for (std::size_t begin = 0, last_end = 0; const stream_sample::piece& piece : sample.pieces) {
    const std::size_t packet_bytes = piece.end - std::exchange(last_end, piece.end);
    if (packet_bytes >= min_full_packet_bytes && !piece.ends_turn) continue;
    writes.push_back(std::string_view(sample.bytes).substr(begin, piece.end - begin));
    begin = piece.end;
  }
  return writes;
}

bool leads_to_end(const length_field& field, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::uint64_t size = stated_size(field, bytes).value_or(0);
    if (size == 0 || size > bytes.size()) return false;
    bytes.remove_prefix(size);
  }
  return true;
}

// Whether a length of one byte is the low half of a wider one. Such a byte is right for short messages, and finds
// its way back to them by chance. The whole length is no rival if plain text precedes it, as it may precede TLS.
bool is_low_byte(const length_field& field, std::span<const stream_sample> streams) {
  if (field.width != 1) return false;
  const auto is_stated_by_two_bytes = [&](std::string_view write) {
    return leads_to_end({field.offset, 2, true, field.bias}, write) ||
           (field.offset > 0 && leads_to_end({field.offset - 1, 2, false, field.bias}, write));
  };
  std::size_t misfits = 0;  // long writes whose end the one byte misses
  std::size_t explained = 0;
  for (const stream_sample& sample : streams) {
    for (const std::string_view write : writes_of(sample)) {
      if (std::ssize(write) - field.bias <= UINT8_MAX || leads_to_end(field, write)) continue;
      ++misfits;
      if (is_stated_by_two_bytes(write)) ++explained;
    }
  }
  return explained * 8 > misfits;  // Chance explains about one in a hundred at most.
}

// The order matters, because the first of equally good rules is kept. A wide little-endian field is
// tried before its low half, which would fail for longer messages. A wide big-endian field is tried
// before its low half only at offset 0, because elsewhere its high half may be a separate field.
std::vector<length_field> length_fields() {
  std::vector<length_field> fields;
  const auto add = [&](std::uint32_t width, std::uint32_t offset, bool little_endian) {
    fields.push_back({.offset = offset, .width = width, .little_endian = little_endian});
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
  return fields;
}

}  // namespace

std::vector<packet_fit> packet_candidates(std::span<const stream_sample> streams) {
  using namespace std::string_view_literals;
  std::uint64_t total = 0;
  std::uint64_t packets = 0;
  for (const stream_sample& sample : streams) {
    total += sample.bytes.size();
    packets += sample.pieces.size();
  }
  std::vector<packet_fit> fits;
  const auto propose = [&](const framing& rule) {
    const rule_fit fit = evaluate(rule, streams, total, packets);
    if (fit.is_convincing(rule) && !(rule.length && is_low_byte(*rule.length, streams)))
      fits.push_back({rule, fit.explained_ratio(), fit.confirmed_ratio()});
  };
  for (length_field field : length_fields()) {
    for (const std::int64_t bias : likely_biases(field, streams)) {
      field.bias = bias;
      propose({.length = field});
    }
  }
  for (const std::string_view end : {"\r\n\r\n"sv, "\r\n"sv, "\n"sv, "\0"sv, "\r"sv})
    propose({.end = std::string(end)});
  return fits;
}

}  // namespace troupe::frames
