#include "actors/cluster/calls/stream_ledger.hpp"

#include <google/protobuf/repeated_field.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <utility>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/calls/send_stream.hpp"

namespace troupe::cluster {
namespace {

// A sender may have given up on some, and a frame states what it had read before its first send.
constexpr std::uint64_t max_unsettled_sends = 4 * max_open_sends;
constexpr std::size_t max_error_bytes = 1024;
constexpr std::size_t bytes_of_weight = 16;
constexpr std::size_t max_bytes_of_outcomes = 256U << 10U;

void add_range(google::protobuf::RepeatedField<std::uint64_t>& ranges, std::uint64_t first,
               std::size_t count) {
  if (!ranges.empty() && *ranges.rbegin() == first) {
    *ranges.rbegin() += count;
  } else {
    ranges.Add(first);
    ranges.Add(first + count);
  }
}

}  // namespace

bool stream_ledger::begin_arrival(const wire::Sends& frame) {
  const std::uint64_t read = frame.read_outcomes();
  if (frame.first() != received_ + 1 || read < read_ || read > last_index()) return false;
  const std::uint64_t read_sends = read == read_ ? read_sends_ : unread_[read - read_ - 1].ended;
  if (received_ - read_sends > max_unsettled_sends) return false;
  forget_read(read);
  received_ += static_cast<std::uint64_t>(count_of(frame));
  ++arrivals_[read];
  return true;
}

void stream_ledger::end_arrival(std::uint64_t read_outcomes) {
  const auto ended = arrivals_.find(read_outcomes);
  if (--ended->second == 0) arrivals_.erase(ended);
  const std::uint64_t known_to_all = arrivals_.empty() ? read_ : arrivals_.begin()->first;
  if (std::exchange(reviewed_, known_to_all) != known_to_all)
    std::erase_if(returned_, [&](const auto& entry) { return entry.second <= known_to_all; });
}

void stream_ledger::forget_read(std::uint64_t read_outcomes) {
  for (; read_ < read_outcomes && !unread_.empty(); unread_.pop_front()) {
    ++read_;
    read_sends_ = unread_.front().ended;
  }
}

void stream_ledger::count_outcomes(std::size_t sends, std::size_t weight) {
  ended_ += sends;
  weight_ += weight;
  if (weight_ >= max_gathered) seal();
}

void stream_ledger::succeed(std::uint64_t first, std::size_t count) {
  if (count == 0) return;
  add_range(*gathered_.mutable_succeeded(), first, count);
  count_outcomes(count, 1);
}

void stream_ledger::fail(std::uint64_t number, error problem) {
  problem.text.resize(std::min(problem.text.size(), max_error_bytes));
  wire::SendOutcomes::Failure& added = *gathered_.add_failures();
  added.set_number(number);
  *added.mutable_reply() = failure(problem);
  count_outcomes(1, 1 + (added.ByteSizeLong() / bytes_of_weight));
}

void stream_ledger::give_back(std::uint64_t number, std::uint64_t receiver) {
  add_range(*gathered_.mutable_returned(), number, 1);
  returned_[receiver] = last_index() + 1;
  count_outcomes(1, 1);
}

bool stream_ledger::follows_returned(std::uint64_t receiver, std::uint64_t read_outcomes) const {
  const auto found = returned_.find(receiver);
  return found != returned_.end() && found->second > read_outcomes;
}

std::uint64_t stream_ledger::seal() {
  if (std::exchange(weight_, 0) > 0) {
    gathered_.set_index(last_index() + 1);
    unread_.push_back({.message = std::exchange(gathered_, {}), .ended = ended_});
  }
  return last_index();
}

const wire::SendOutcomes* stream_ledger::find(std::uint64_t index) const {
  return index > read_ && index <= last_index() ? &unread_[index - read_ - 1].message : nullptr;
}

// Frames that have arrived may still rest on less than the question says, so it does not count as read.
wire::StreamReport stream_ledger::report(std::uint64_t read_outcomes) {
  wire::StreamReport out;
  out.set_received(received_);
  const std::uint64_t last = seal();
  std::size_t bytes = 0;
  for (std::uint64_t index = std::max(read_outcomes, read_);
       index < last && bytes < max_bytes_of_outcomes;)
    bytes += (*out.add_outcomes() = *find(++index)).ByteSizeLong();
  return out;
}

}  // namespace troupe::cluster
