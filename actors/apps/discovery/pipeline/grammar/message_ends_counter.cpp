#include "actors/apps/discovery/pipeline/grammar/message_ends_counter.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <functional>
#include <numeric>
#include <string>

namespace troupe::grammar {

namespace {

/// Counts a value. Counting stops once there are more values than `message_ends` can list, because
/// `listed` then drops them all.
template <class Counts>
void count(Counts& counts, const typename Counts::key_type& value) {
  if (counts.size() <= message_ends::max_listed) ++counts[value];
}

template <class Known, class Counts, class ValueOf = std::identity>
std::vector<Known> listed(const Counts& counts, ValueOf value_of = {}) {
  std::vector<Known> out;
  if (counts.size() > message_ends::max_listed) return out;
  for (const auto& [key, seen] : counts) out.push_back({value_of(key), seen});
  return out;
}

/// Packs the last `width` bytes, at most two, into a number that sorts as they do and is faster to compare:
/// the first byte, the second byte, and their count.
std::uint32_t packed_tail(bytes_view bytes, std::size_t width) {
  const auto last = bytes.last(std::min(width, bytes.size()));
  auto packed = static_cast<std::uint32_t>(last.size());
  for (std::size_t i = 0; i < last.size(); ++i) packed |= std::uint32_t{last[i]} << (16 - 8 * i);
  return packed;
}

std::string unpacked_tail(std::uint32_t packed) {
  return std::string{static_cast<char>(packed >> 16U), static_cast<char>(packed >> 8U)}.erase(
      packed % 256);
}

}  // namespace

void message_ends_counter::add(bytes_view bytes) {
  const auto size = static_cast<std::uint32_t>(bytes.size());
  if (seen_ == 0) min_size_ = max_size_ = {size, 0};
  ++seen_;
  if (std::ranges::all_of(bytes, is_text_byte)) ++only_text_;
  count(last_byte_, packed_tail(bytes, 1));
  count(last_two_, packed_tail(bytes, 2));
  count(sizes_, size);
  if (size < min_size_.bytes) min_size_ = {size, 0};
  if (size > max_size_.bytes) max_size_ = {size, 0};
  if (size == min_size_.bytes) ++min_size_.seen;
  if (size == max_size_.bytes) ++max_size_.seen;
  step_ = std::gcd(step_, size - min_size_.bytes);
  step_ = std::gcd(step_, max_size_.bytes - size);
}

message_ends message_ends_counter::summary() const {
  message_ends out;
  out.seen = seen_;
  out.only_text = only_text_;
  out.last_byte = listed<known_value>(last_byte_, unpacked_tail);
  out.last_two = listed<known_value>(last_two_, unpacked_tail);
  out.sizes = listed<known_size>(sizes_);
  out.shortest = min_size_;
  out.longest = max_size_;
  out.step = std::max(step_, 1U);
  out.remainder = min_size_.bytes % out.step;
  return out;
}

}  // namespace troupe::grammar
