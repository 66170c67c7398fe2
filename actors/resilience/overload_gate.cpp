#include <troupe/resilience/overload_gate.hpp>

namespace troupe::resilience {

void overload_gate::record(std::uint64_t served, std::uint64_t rejected, time_point reading) {
  const auto number = time_.at(reading).time_since_epoch().count() / width;
  auto& newest = ring_[static_cast<std::size_t>(number) % ring_.size()];
  if (newest.number != number) newest = {number, 0, 0};
  newest.served += served;
  newest.rejected += rejected;
}

overload_gate::slice overload_gate::sum_since(duration span, std::int64_t newest) const {
  const auto oldest = newest - span.count() / width;
  slice sum;
  for (const auto& counts : ring_) {
    if (counts.number <= oldest || counts.number > newest) continue;
    sum.served += counts.served;
    sum.rejected += counts.rejected;
  }
  return sum;
}

bool overload_gate::overloaded(time_point reading) {
  const auto now = time_.at(reading);
  const auto newest = now.time_since_epoch().count() / width;
  const auto rejected_ratio = [](const slice& sum) {
    const auto all = sum.served + sum.rejected;
    return all == 0 ? 0.0 : static_cast<double>(sum.rejected) / static_cast<double>(all);
  };
  if (!overloaded_) {
    const auto recent = sum_since(settings_.fall_after, newest);
    if (recent.served + recent.rejected < settings_.min_requests) return false;
    if (rejected_ratio(recent) < settings_.fall_ratio) return false;
    overloaded_ = true;
    since_ = now;
  } else if (now - since_ >= settings_.rise_after &&
             rejected_ratio(sum_since(settings_.rise_after, newest)) <= settings_.rise_ratio) {
    overloaded_ = false;
  }
  return overloaded_;
}

}  // namespace troupe::resilience
