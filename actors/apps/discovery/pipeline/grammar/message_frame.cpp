#include "actors/apps/discovery/pipeline/grammar/message_frame.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/effort_limits.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"

namespace troupe::grammar {

namespace {

/// Without a checksum before it, an end mark needs messages of several sizes, and is not zero.
std::uint32_t find_end_mark(const scope_list& messages, std::string_view known) {
  const auto has_known = [&](const scope& message) {
    return as_text(message.bytes).ends_with(known);
  };
  if (!known.empty() && std::ranges::all_of(messages, has_known))
    return static_cast<std::uint32_t>(known.size());
  std::map<std::uint32_t, bytes_view> by_size;
  for (const auto& message : messages) by_size.emplace(message.size(), message.bytes);
  std::vector<bytes_view> examples;
  for (const auto& [size, bytes] : by_size) examples.push_back(bytes);
  if (examples.size() < 2 || examples.front().size() < 4) return 0;
  const auto mark = examples.front().last(end_mark_size(examples));
  const auto ends_with_mark = [&](const scope& message) {
    return std::ranges::equal(message.bytes.last(mark.size()), mark);
  };
  if (mark.size() > 2 || std::ranges::count(mark, 0) > 0 ||
      !std::ranges::all_of(messages, ends_with_mark))
    return 0;
  return static_cast<std::uint32_t>(mark.size());
}

void count_zero_patterns(protocol_features& out, const scope_list& bodies) {
  std::size_t bytes = 0;
  for (const auto& body : bodies) {
    for (std::size_t offset = 0, zeros = 0; offset < std::min(body.size(), 128U);
         ++offset, ++bytes) {
      if (body.bytes[offset] == 0) {
        out.zero_bytes += 1;
        ++zeros;
        continue;
      }
      if (zeros >= 3) out.small_words[offset % 4] += 1;
      if (zeros == 1) out.small_halfwords[offset % 2] += 1;
      zeros = 0;
    }
  }
  out.zero_bytes = fraction(out.zero_bytes, bytes);
  for (auto& count : out.small_words) count = std::sqrt(fraction(4 * count, bytes));
  for (auto& count : out.small_halfwords) count = std::sqrt(fraction(2 * count, bytes));
}

/// Counts the signs of the byte order between two bodies of one size.
void count_order_signs(protocol_features& out, bytes_view now, bytes_view before) {
  const auto is_carry = [](int high, int low) {
    return std::abs(high) == 1 && std::abs(256 * high + low) < 64;
  };
  const auto step = [&](std::size_t offset) { return now[offset] - before[offset]; };
  for (std::size_t offset = 1; offset < std::min<std::size_t>(now.size(), 96); ++offset) {
    out.of_carries[0] += indicator(is_carry(step(offset - 1), step(offset)));
    out.of_carries[1] += indicator(is_carry(step(offset), step(offset - 1)));
  }
  const auto last = now.size() - 1;
  if ((step(last) == 0) != (step(last - 1) == 0)) out.of_last_bytes[step(last) == 0 ? 1 : 0] += 1;
}

protocol_features features_of(const message_frame& frame, const sample_list& samples) {
  protocol_features out;
  count_zero_patterns(out, subsample(frame.bodies, 32));
  std::map<std::uint32_t, bytes_view> last_of_size;
  const auto subset = subsample_runs(frame.bodies, 256);
  for (const auto& body : subset) {
    const auto before = std::exchange(last_of_size[body.size()], body.bytes);
    if (before.size() >= 2) count_order_signs(out, body.bytes, before);
    out.log_mean_size += fraction(body.size(), subset.size());
    if (samples[body.sample_index].dir != samples.front().dir) out.has_directions = 1;
  }
  for (auto* votes : {&out.of_carries, &out.of_last_bytes}) {
    const auto total = (*votes)[0] + (*votes)[1] + 1;
    for (auto& count : *votes) count /= total;
  }
  out.log_messages = log_scale(subset.size(), 8);
  out.log_mean_size = log_scale(out.log_mean_size, 10);
  out.has_end_mark = indicator(frame.end_mark_bytes > 0);
  if (frame.length) {
    out.has_length = 1;
    out.of_length[static_cast<std::size_t>(frame.length->order)] =
        indicator(frame.length->width > 1);
  }
  if (frame.checksum) {
    out.has_checksum[frame.checksum->position.in_trailer ? 1 : 0] = 1;
    out.of_checksum[static_cast<std::size_t>(frame.checksum->order)] =
        indicator(frame.checksum->rule.bits > 8);
  }
  return out;
}

}  // namespace

message_frame::message_frame(const sample_list& samples, const work_context& work,
                             const std::optional<found_checksum>& known_checksum,
                             std::string_view known_end_mark)
    : messages(message_scopes(samples)),
      ngrams(subsample(messages, limits_of(work.effort).ngram_messages)) {
  constexpr double min_length_coverage = 0.85;
  constexpr std::size_t max_columns = 48;
  if (known_checksum) checksum = adapt_checksum(*known_checksum, messages);
  if (!checksum) checksum = find_checksum(messages, work);
  const bool has_trailer = checksum && checksum->position.in_trailer;
  const auto trailer_bytes =
      has_trailer ? checksum->position.distance : find_end_mark(messages, known_end_mark);
  end_mark_bytes = trailer_bytes - (has_trailer ? checksum->position.width : 0);
  for (const auto& message : messages)
    bodies.push_back(message.size() > trailer_bytes
                         ? subscope(message, 0, message.size() - trailer_bytes)
                         : message);
  lengths = find_length_fields(messages, min_length_coverage, 2);
  if (!lengths.empty()) length = lengths.front();
  for (const auto dir : {direction::client_to_server, direction::server_to_client}) {
    auto one_way = messages;
    if (std::erase_if(one_way, [&](const scope& message) {
          return samples[message.sample_index].dir != dir;
        }) == 0)
      continue;
    // Acknowledgements often lack the count of the other answers. A third size makes up for that.
    constexpr double min_partial_coverage = 0.6;
    const auto candidates = length_candidates(one_way, min_partial_coverage);
    std::ranges::copy(best_lengths(candidates, min_length_coverage, 2),
                      std::back_inserter(lengths));
    std::ranges::copy(best_lengths(candidates, min_partial_coverage, 3),
                      std::back_inserter(lengths));
  }
  const auto limits = limits_of(work.effort);
  columns = describe_columns(subsample_runs(bodies, limits.frame_messages), samples,
                             limits.frame_columns);
  columns.resize(max_columns);
  features = features_of(*this, samples);
}

bool message_frame::explains(std::uint32_t offset) const {
  if (length && offset - length->offset < length->width) return true;
  return checksum && !checksum->position.in_trailer &&
         offset - checksum->position.distance < checksum->position.width;
}

}  // namespace troupe::grammar
