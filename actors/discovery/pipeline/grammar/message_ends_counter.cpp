#include "actors/discovery/pipeline/grammar/message_ends_counter.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>

namespace troupe::grammar {

namespace {

/// Counts a value. Counting stops once there are more values than `message_ends` can list, because
/// `listed` then drops them all.
template <class Counts>
void count(Counts& counts, const typename Counts::key_type& value) {
  if (counts.size() <= message_ends::max_listed) ++counts[value];
}

template <class Known, class Counts>
std::vector<Known> listed(const Counts& counts) {
  std::vector<Known> out;
  if (counts.size() > message_ends::max_listed) return out;
  for (const auto& [value, seen] : counts) out.push_back({value, seen});
  return out;
}

std::string tail(bytes_view bytes, std::size_t width) {
  const auto last = bytes.last(std::min(width, bytes.size()));
  return {last.begin(), last.end()};
}

}  // namespace

void message_ends_counter::add(bytes_view bytes) {
  const auto size = static_cast<std::uint32_t>(bytes.size());
  if (seen_ == 0) min_size_ = max_size_ = {size, 0};
  ++seen_;
  if (std::ranges::all_of(bytes, is_text_byte)) ++only_text_;
  count(last_byte_, tail(bytes, 1));
  count(last_two_, tail(bytes, 2));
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
  out.last_byte = listed<known_value>(last_byte_);
  out.last_two = listed<known_value>(last_two_);
  out.sizes = listed<known_size>(sizes_);
  out.shortest = min_size_;
  out.longest = max_size_;
  out.step = std::max(step_, 1U);
  out.remainder = min_size_.bytes % out.step;
  return out;
}

}  // namespace troupe::grammar
