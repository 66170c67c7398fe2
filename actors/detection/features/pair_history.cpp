#include "actors/detection/features/pair_history.hpp"

#include <cmath>
#include <tuple>

#include "actors/detection/base/direction.hpp"
#include "actors/detection/features/flow_features.hpp"

namespace troupe::detection {
namespace {

// Returns the median, and the median deviation from it as a fraction of it. Overwrites the values.
std::pair<float, float> median_and_jitter(std::span<float> values) {
  if (std::ranges::any_of(values, [](float value) { return !std::isfinite(value); }))
    return {missing, missing};
  const auto middle = values.begin() + std::ssize(values) / 2;
  std::ranges::nth_element(values, middle);
  const float median = *middle;
  for (float& value : values) value = std::abs(value - median);
  std::ranges::nth_element(values, middle);
  return {median, quotient(*middle, median)};
}

}  // namespace

bool is_short_session(const flow_record& record, const feature_row& row) {
  // A key exchange with a few passwords stays below this, and servers end it within two minutes.
  constexpr float max_login_bytes = 10'000;
  return record.kind == record_kind::flow && row[feature::is_idle] == 0 &&
         record.sent.bytes <= max_login_bytes && !(record.received.bytes > max_login_bytes) &&
         row[feature::duration] <= 125;
}

void pair_history::remember(traffic_time start, float size) {
  auto& starts = details_->starts;
  if (details_->count >= kept_flows) std::shift_left(starts.begin(), starts.end(), 1);
  std::size_t index = std::min(details_->count, kept_flows - 1);
  for (; index > 0 && starts[index - 1] > start; --index) starts[index] = starts[index - 1];
  starts[index] = start;
  details_->sizes[details_->count++ % kept_flows] = size;
}

void pair_history::measure_rhythm(feature_row& row) {
  const std::size_t count = std::min(details_->count, kept_flows);
  if (count < 4) return;
  std::array<float, kept_flows> values = details_->sizes;
  std::tie(row[feature::pair_size], row[feature::pair_size_jitter]) =
      median_and_jitter(std::span(values).first(count));
  for (std::size_t i = 1; i < count; ++i)
    values[i - 1] = in_seconds(details_->starts[i] - details_->starts[i - 1]);
  std::tie(row[feature::pair_period], row[feature::pair_jitter]) =
      median_and_jitter(std::span(values).first(count - 1));
  // Among thousands of random flows, some 16 are steady by chance.
  details_->steady +=
      indicator(row[feature::pair_jitter] <= 0.35F && row[feature::pair_size_jitter] <= 0.1F);
  row[feature::pair_steady_ratio] = details_->steady / ++details_->measured;
}

void pair_history::measure_logins(const flow_record& record, feature_row& row) {
  const auto learn = [&](const logins& past) {
    details_->usual_sessions.learn(past.sessions);
    details_->usual_rejected.learn(past.max_rejected);
  };
  if (!details_->hour.admit(record.start, learn)) return;
  logins& hour = details_->hour.counts;
  const bool is_session = record.kind == record_kind::flow && row[feature::is_idle] == 0;
  hour.sessions += indicator(is_short_session(record, row));
  row[feature::pair_sessions] = hour.sessions;
  row[feature::pair_usual_sessions] = details_->usual_sessions.value();
  if (std::isnan(record.rejected_logins)) return;
  hour.rejected =
      is_session && record.rejected_logins == 0 ? 0 : hour.rejected + record.rejected_logins;
  hour.max_rejected = std::max(hour.max_rejected, hour.rejected);
  row[feature::pair_rejected_logins] = hour.rejected;
  row[feature::pair_usual_rejected_logins] = details_->usual_rejected.value();
}

void pair_history::add_past(known_path& path) const {
  if (!details_) return;
  path.usual_sessions = details_->usual_sessions.value();
  path.usual_rejected_logins = details_->usual_rejected.value();
}

void pair_history::restore(const known_path& path) {
  if (std::isnan(path.usual_sessions)) return;
  if (!details_) details_ = std::make_unique<details>();
  details_->usual_sessions.restore(path.usual_sessions);
  details_->usual_rejected.restore(path.usual_rejected_logins);
}

void pair_history::measure(const flow_record& record, feature_row& row, float source_hours) {
  if (!details_ && (flows_ > 0 || row[feature::is_idle] == 0)) {
    details_ = std::make_unique<details>();
    details_->usual_sessions.begin_after(source_hours);
    details_->usual_rejected.begin_after(source_hours);
    if (flows_ > 0) remember(first_seen_, first_size_);
  }
  if (record.kind == record_kind::flow) {
    if (++flows_ == 1) first_size_ = record.sent.bytes;
    outcomes_ += indicator(row[feature::failed] >= 0);
    failures_ += indicator(row[feature::failed] == 1);
    if (details_) remember(record.start, record.sent.bytes);
  }
  first_seen_ = std::min(first_seen_, record.start);
  row[feature::pair_flows] = flows_;
  row[feature::pair_failed_ratio] = quotient(failures_, outcomes_);
  row[feature::pair_age] = in_seconds(record.start - first_seen_);
  if (!details_) return;
  measure_rhythm(row);
  measure_logins(record, row);
}

}  // namespace troupe::detection
