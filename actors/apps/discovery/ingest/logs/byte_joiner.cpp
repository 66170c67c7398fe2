#include "actors/apps/discovery/ingest/logs/byte_joiner.hpp"

#include <algorithm>
#include <limits>

namespace troupe::logs {
namespace {

std::size_t side_of(const decoded_byte& byte) {
  return byte.record.dir == direction::server_to_client ? 1 : 0;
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

}  // namespace troupe::logs
