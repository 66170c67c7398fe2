#include "actors/cluster/calls/send_stream.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string_view>
#include <utility>

#include "actors/cluster/calls/replies.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_bytes_of_common = 2048;
constexpr std::size_t bytes_of_columns = 40;  // for each send

bool is_plain_send(const wire::Call& call) {
  return is_message(call) && call.one_way() && !call.has_batch() && !call.needs_state() &&
         !call.cancellable() && !call.reads_stream() && !call.wants_version() &&
         call.identity().outbox().empty();
}

std::size_t bytes_of(const streamed_send& send) noexcept {
  constexpr std::size_t bytes_of_position = 32;
  return bytes_of_columns + send.key.size() + send.content.payload.size() +
         (send.content.position != nullptr ? bytes_of_position : 0);
}

}  // namespace

send_kind::send_kind(wire::Call its_call, std::stop_token its_cancel)
    : call(std::move(its_call)),
      cancel(std::move(its_cancel)),
      fits_stream(is_plain_send(call) && !cancel.stop_possible() &&
                  bytes.size() <= max_bytes_of_common &&
                  duration(call.remaining_ns()) <= streamed_send_time) {}

bool sends_writer::has_room(const streamed_send& send) const noexcept {
  return bytes_ + bytes_of(send) <= max_bytes_of_stream_frame;
}

std::uint32_t sends_writer::index_of(const std::shared_ptr<const send_kind>& kind) {
  const auto is_same = [&](const auto& known) { return *known == *kind; };
  const auto index = std::ranges::find_if(kinds_, is_same) - kinds_.begin();
  if (std::cmp_equal(index, kinds_.size())) {
    kinds_.push_back(kind);
    *frame_.add_commons() = kind->call;
    bytes_ += kind->bytes.size();
  }
  return static_cast<std::uint32_t>(index);
}

void sends_writer::add(const std::shared_ptr<const send_kind>& kind, const streamed_send& send) {
  add_send(*frame_.mutable_columns(), send.content);
  frame_.add_places(index_of(kind));
  frame_.add_places(static_cast<std::uint32_t>(frame_.mutable_keys()->append(send.key).size()));
  bytes_ += bytes_of(send);
}

// It keeps the memory of a small frame.
void sends_writer::clear() {
  if (std::exchange(bytes_, 0) > 2 * max_bytes_of_stream_frame) wire::Sends().Swap(&frame_);
  frame_.Clear();
  kinds_.clear();
}

bool is_valid(const wire::Sends& frame) {
  const int count = count_of(frame);
  if (!has_whole_sends(frame.columns(), false) || frame.places_size() != 2 * count ||
      frame.commons_size() > count || !std::ranges::all_of(frame.commons(), is_plain_send))
    return false;
  std::uint32_t key_end = 0;
  for (int place = 0; place < frame.places_size(); place += 2) {
    const std::uint32_t key_start = std::exchange(key_end, frame.places(place + 1));
    if (std::cmp_greater_equal(frame.places(place), frame.commons_size()) || key_end < key_start)
      return false;
  }
  return key_end == frame.keys().size();
}

std::string_view key_at(const wire::Sends& frame, int index) {
  const std::size_t start = index == 0 ? 0 : frame.places((2 * index) - 1);
  return std::string_view(frame.keys()).substr(start, frame.places((2 * index) + 1) - start);
}

}  // namespace troupe::cluster
