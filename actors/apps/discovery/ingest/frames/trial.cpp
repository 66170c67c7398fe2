#include "actors/apps/discovery/ingest/frames/trial.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {
namespace {

// A value that has not been seen counts as much as this many that have, by its ratio in the stream.
constexpr double prior_weight = 4;
// Longer samples are measured on so many frames, and scaled.
constexpr std::size_t max_measured_frames = 512;

double real(std::size_t count) { return static_cast<double>(count); }

std::span<const std::string_view> measured(std::span<const std::string_view> frames) {
  return frames.first(std::min(frames.size(), max_measured_frames));
}

// Returns the bits that an adaptive code saves on one byte of each frame. Offset -1 is the last byte.
double column_bits(std::span<const std::string_view> frames, std::ptrdiff_t offset,
                   const std::array<double, 256>& ratios) {
  std::array<double, 256> counts{};
  double total = 0;
  double bits = 0;
  for (const std::string_view frame : frames) {
    if (offset + 1 >= std::ssize(frame)) continue;
    const std::uint8_t byte =
        as_bytes(frame)[offset < 0 ? frame.size() - 1 : static_cast<std::size_t>(offset)];
    bits += std::log2((counts[byte]++ / ratios[byte] + prior_weight) / (total++ + prior_weight));
  }
  return std::max(bits, 0.0);
}

}  // namespace

trial_input::trial_input(std::span<const stream_sample> samples) {
  for (const stream_sample& sample : samples) {
    if (joined.is_full()) break;
    if (sample.bytes.empty()) continue;
    stream_sample& stream = streams.emplace_back();
    for (std::size_t begin = 0; const stream_sample::piece& piece : sample.pieces) {
      if (joined.is_full()) break;
      const std::size_t size =
          std::min(piece.end - begin, stream_sample::max_bytes - joined.bytes.size());
      const auto bytes =
          std::string_view(sample.bytes).substr(std::exchange(begin, piece.end), size);
      stream.add(bytes, piece.time);
      joined.add(bytes, piece.time);
    }
  }
  byte_ratios.fill(1);
  for (const std::uint8_t byte : as_bytes(joined.bytes)) ++byte_ratios[byte];
  for (double& ratio : byte_ratios) ratio /= real(joined.bytes.size() + byte_ratios.size());
  const auto text_bytes = std::ranges::count_if(as_bytes(joined.bytes), is_text_byte);
  is_text = text_bytes * 50 >= std::ssize(joined.bytes) * 49;
}

trial::trial(const trial_input& input, framing tried_rule, bool may_give_up)
    : rule(std::move(tried_rule)) {
  for (const stream_sample& stream : input.streams)
    if (!cut_stream(stream, may_give_up)) break;
  skipped_bytes = input.joined.bytes.size() - frame_bytes;
}

bool trial::cut_stream(const stream_sample& stream, bool may_give_up) {
  constexpr std::size_t patience_bytes = 3072;
  frame_cutter cutter(rule);
  std::size_t added = 0;
  std::size_t skipped = 0;  // since the last frame
  std::size_t leading = 0;
  std::size_t max_size = 0;
  for (const stream_sample::piece& piece : stream.pieces) {
    const std::size_t begin = std::exchange(added, piece.end);
    cutter.add(std::string_view(stream.bytes).substr(begin, added - begin), piece.time);
  }
  while (const std::optional<stream_part> part = cutter.take(true)) {
    // The limit of the sample cuts a frame, which is not damaged for that.
    const bool is_cut =
        part->is_damaged && part->offset + part->bytes.size() == stream_sample::max_bytes;
    if (!part->is_frame || is_cut) {
      skipped += part->bytes.size();
      skipped_bytes += part->bytes.size();
      if (may_give_up && skipped_bytes > patience_bytes + 3 * frame_bytes) return false;
      continue;
    }
    if (max_size == 0) leading = skipped;
    count_neighbours(*part, std::exchange(skipped, 0) > 0, max_size == 0);
    max_size = std::max(max_size, part->bytes.size());
    add_frame(stream, *part);
  }
  trailing_ = std::string_view(stream.bytes).substr(stream.bytes.size() - skipped);
  edge_bytes += std::min(leading, max_size) + std::min(skipped, max_size);
  return true;
}

void trial::count_neighbours(const stream_part& part, bool follows_gap, bool is_first) {
  is_stray_ = !is_first && (is_stray_ || follows_gap) && !part.begins_piece;
  if (is_stray_) ++strays;
  if (is_first) return;
  if (follows_gap) ++gaps;
  if (!follows_gap && !part.begins_piece) ++splits;
}

void trial::add_frame(const stream_sample& stream, const stream_part& part) {
  const auto bytes = std::string_view(stream.bytes).substr(part.offset, part.bytes.size());
  frames.push_back(bytes);
  frame_bytes += bytes.size();
  if (part.is_damaged) ++damaged;
  if (part.is_damaged) damaged_bytes += bytes.size();
  const auto next = std::string_view(stream.bytes).substr(part.offset + bytes.size(), 2);
  const bool is_doubled = bytes.size() > 1 && bytes[0] == bytes[1];
  if (is_doubled && next.starts_with(bytes[0]) && next != bytes.substr(0, 2)) ++lone_marks;
  if (part.begins_piece) ++aligned;
  if (part.begins_piece && part.ends_piece && part.pieces == 1) ++whole_pieces;
  if (part.pieces == 1) return;
  const std::size_t last_begin = stream.pieces[part.first_piece + part.pieces - 2].end;
  joined.push_back({.bytes = bytes,
                    .first_size = stream.pieces[part.first_piece].end - part.offset,
                    .last_size = part.offset + bytes.size() - last_begin,
                    .pieces = part.pieces});
}

double trial::coverage() const {
  return frames.empty() ? 0 : real(frame_bytes) / real(frame_bytes + skipped_bytes - edge_bytes);
}

std::size_t trial::distinct_sizes() const {
  std::set<std::size_t> sizes;
  for (const std::string_view frame : frames) sizes.insert(frame.size());
  return sizes.size();
}

double trial::checked_weight() const {
  if (!rule.checksum || frames.empty()) return 0;
  const frame_check check(*rule.checksum, rule.escape);
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const std::string_view frame : frames) {
    if (check.value(frame).value_or(0) == 0) continue;
    ++count;
    bytes += frame.size();
  }
  return real(count) * std::pow(coverage() * real(bytes) / real(frame_bytes), 2);
}

bool trial::has_checked_beginnings() const {
  if (!rule.checksum || frames.empty()) return false;
  const frame_check check(*rule.checksum, rule.escape);
  double excess = 0;
  for (const std::string_view frame : measured(frames)) {
    const std::size_t size = check.first_end(frame);
    const double by_chance = 1 - std::exp(-real(frame.size()) / std::exp2(real(check.bits())));
    excess += (size > 0 && size + 2 < frame.size() ? 1 : 0) - by_chance;
  }
  return excess > 2 + 0.2 * real(measured(frames).size());
}

bool trial::may_begin_with_cut_frame() const {
  if (!rule.checksum || frames.empty()) return false;
  const std::string_view first = frames[0];
  const std::size_t end = first.size() - std::min(first.size(), rule.checksum->trailing_bytes);
  return first.find_first_not_of('\0', rule.checksum->from) >= end &&
         std::ranges::count(frames, first.size(), &std::string_view::size) == 1;
}

bool trial::stops_before_end_mark() const {
  if (!rule.checksum || frames.empty()) return false;
  const frame_check check(*rule.checksum, rule.escape);
  const std::string tail(rule.checksum->trailing_bytes, '\1');
  const std::string_view last = trailing_.empty() ? frames.back() : trailing_;
  return !tail.empty() && !check.holds(last) && check.holds(concat({last, tail}));
}

double trial::checksum_bits() const {
  constexpr double tried_bits = 22;  // algorithms, their ranges, and rules
  if (!rule.checksum || frames.empty()) return 0;
  const frame_check check(*rule.checksum, rule.escape);
  std::set<std::uint32_t> values;
  for (const std::string_view frame : measured(frames))
    if (const std::optional<std::uint32_t> value = check.value(frame)) values.insert(*value);
  // A checksum that chooses the end of its frame, or its start after a gap, had several tries.
  const bool chooses_end = !rule.length && rule.size == 0 && !rule.lines && rule.pause.count() == 0;
  const double chosen_bits = rule.starts.empty() && rule.end.empty() ? 8 : 2;
  double start_bits = rule.starts.empty() || chooses_end ? 12 : 4;
  // A checksum alone tries each byte of a gap, and the idle noise of a bus has only a few.
  if (rule == framing{.checksum = rule.checksum})
    start_bits = std::min(start_bits, 1 + std::log2(1 + ratio_of(skipped_bytes, gaps)));
  const double gap_bits = start_bits * real(gaps) / real(frames.size());
  const double each = real(check.bits()) - (chooses_end ? chosen_bits : 0) - gap_bits;
  return each * real(values.size()) - tried_bits - real(check.fitted_bits());
}

double trial::likeness_bits(const trial_input& input) const {
  constexpr std::ptrdiff_t header_bytes = 8;
  if (frames.empty()) return 0;
  double bits = 0;
  for (std::ptrdiff_t offset = -1; offset < header_bytes; ++offset)
    bits += column_bits(measured(frames), offset, input.byte_ratios);
  return bits * real(frames.size()) / real(measured(frames).size());
}

double trial::size_bits() const {
  if (rule.length || rule.size > 0 || frames.empty()) return 0;
  const double mean = real(frame_bytes) / real(frames.size());
  std::map<std::size_t, double> counts;
  double total = 0;
  double bits = 0;
  for (const std::string_view frame : measured(frames)) {
    const double by_chance = std::exp(-std::min(real(frame.size()) / mean, 50.0)) / mean;
    bits -=
        std::log2((counts[frame.size()]++ + prior_weight * by_chance) / (total++ + prior_weight));
  }
  return bits * real(frames.size()) / total;
}

double trial::alignment_bits(const trial_input& input) const {
  const double by_chance =
      real(frames.size() * input.joined.pieces.size()) / real(input.joined.bytes.size());
  if (real(aligned) <= by_chance) return 0;
  return real(aligned) * std::log2(real(aligned) / by_chance) -
         (real(aligned) - by_chance) / std::log(2.0);
}

}  // namespace troupe::frames
