#include "actors/discovery/ingest/logs/byte_joiner.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <limits>

namespace troupe::logs {
namespace {

std::size_t side_of(const decoded_byte& byte) {
  return byte.record.dir == direction::server_to_client ? 1 : 0;
}

// Returns the offsets of a mark. A message has at least `min_distance` bytes.
std::vector<std::size_t> offsets_of(std::string_view text, std::string_view mark,
                                    std::size_t min_distance) {
  std::vector<std::size_t> offsets;
  for (auto offset = text.find(mark); offset != text.npos;
       offset = text.find(mark, offset + min_distance))
    offsets.push_back(offset);
  return offsets;
}

}  // namespace

void byte_joiner::add(decoded_byte byte) {
  constexpr std::size_t enough_to_learn = 1024;
  if (pause_) return append(byte);
  first_bytes_.push_back(std::move(byte));
  if (first_bytes_.size() == enough_to_learn) learn_pause();
}

void byte_joiner::learn_pause() {
  std::vector<double> distances;
  std::array<std::optional<double>, 2> previous;
  for (const auto& byte : first_bytes_) {
    const auto earlier = std::exchange(previous[side_of(byte)], byte.position);
    if (earlier && byte.position > earlier) distances.push_back(*byte.position - *earlier);
  }
  std::ranges::sort(distances);
  const bool uses_pauses =
      !distances.empty() && first_bytes_.front().transfer == first_bytes_.back().transfer;
  pause_ =
      uses_pauses ? 3.5 * distances[distances.size() / 4] : std::numeric_limits<double>::infinity();
  for (const auto& byte : std::exchange(first_bytes_, {})) append(byte);
}

void byte_joiner::append(const decoded_byte& byte) {
  auto& message = open_messages_[side_of(byte)];
  if (byte.transfer != message.transfer || byte.record.flow != message.record.flow)
    deliver(message, "cut at the ends of transfers");
  if (byte.position && message.position && *byte.position - *message.position > *pause_)
    deliver(message, "cut at pauses");
  if (!byte.position && byte.transfer == 0)
    deliver(open_messages_[1 - side_of(byte)], "cut where the direction changes");
  auto& bytes = message.record.bytes;
  if (bytes.size() > max_record_bytes) deliver(message, {});
  if (bytes.empty()) {
    message = byte;
  } else {
    bytes.insert(bytes.end(), byte.record.bytes.begin(), byte.record.bytes.end());
    message.position = byte.position;
  }
}

void byte_joiner::deliver(decoded_byte& message, std::string_view framing) {
  if (message.record.bytes.empty()) return;
  if (output_.framing.empty()) output_.framing = framing;
  message.record.lacks_boundaries = output_.framing.empty();
  output_.records.push_back(std::exchange(message.record, {}));
}

void byte_joiner::finish() {
  if (!pause_) learn_pause();
  for (auto& message : open_messages_) deliver(message, {});
}

stream_cuts cut_stream(std::span<const std::uint8_t> bytes) {
  constexpr std::size_t min_messages = 5;
  constexpr std::size_t min_message_bytes = 4;
  constexpr std::size_t max_message_bytes = 512;
  const auto text = as_text(bytes);
  if (std::ranges::all_of(bytes, is_text_byte)) {
    auto ends = offsets_of(text.substr(0, text.size() - 1), "\n", 1);
    for (auto& end : ends) ++end;
    return {std::move(ends), "cut after each line"};
  }
  const auto sample = text.substr(0, 32 * max_message_bytes);
  std::vector<std::size_t> counts;
  for (std::size_t offset = 0; offset + 2 <= std::min(sample.size(), max_message_bytes); ++offset) {
    const bool is_filler =
        bytes[offset] == 0 || (bytes[offset] == 0xff && bytes[offset + 1] == 0xff && offset > 0);
    counts.push_back(
        is_filler ? 0 : offsets_of(sample, sample.substr(offset, 2), min_message_bytes).size());
  }
  const auto max_count = counts.empty() ? 0 : std::ranges::max(counts);
  if (max_count < std::max(min_messages, sample.size() / max_message_bytes)) return {};
  const auto first =
      std::ranges::find_if(counts, [&](std::size_t count) { return count * 5 >= max_count * 4; });
  const auto mark = text.substr(static_cast<std::size_t>(first - counts.begin()), 2);
  auto offsets = offsets_of(text, mark, min_message_bytes);
  std::erase(offsets, 0);
  return {std::move(offsets), concat({"cut before each ", to_hex(mark, " "), " (a guess)"})};
}

}  // namespace troupe::logs
