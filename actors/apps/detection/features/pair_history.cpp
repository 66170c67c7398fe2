#include "actors/apps/detection/features/pair_history.hpp"

#include <cmath>
#include <tuple>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/flow_features.hpp"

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
      one_if(row[feature::pair_jitter] <= 0.35F && row[feature::pair_size_jitter] <= 0.1F);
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
  hour.sessions += one_if(is_short_session(record, row));
  row[feature::pair_sessions] = hour.sessions;
  row[feature::pair_usual_sessions] = details_->usual_sessions.value();
  if (std::isnan(record.rejected_logins)) return;
  hour.rejected =
      is_session && record.rejected_logins == 0 ? 0 : hour.rejected + record.rejected_logins;
  hour.max_rejected = std::max(hour.max_rejected, hour.rejected);
  row[feature::pair_rejected_logins] = hour.rejected;
  row[feature::pair_usual_rejected_logins] = details_->usual_rejected.value();
}

void pair_history::keep(past_facts& facts) {
  facts("flows", flows_, outcomes_, failures_, first_seen_, first_size_);
  if (facts.is_replayed() && flows_ > 0) replayed_until_ = first_seen_;
  if (!facts.has("rhythm", details_ != nullptr) && !facts.has("usual_sessions", false)) return;
  if (!details_) details_ = std::make_unique<details>();
  details& kept = *details_;
  facts("rhythm", kept.count, kept.measured, kept.steady);
  const std::size_t count = std::min(kept.count, kept_flows);
  if (count > 0) {
    facts("starts", std::span(kept.starts).first(count));
    facts("sizes", std::span(kept.sizes).first(count));
    if (facts.is_replayed()) replayed_until_ = kept.starts[count - 1];
  }
  logins& hour = kept.hour.counts;
  kept.hour.keep(facts, "login_hour", hour.sessions, hour.rejected, hour.max_rejected);
  kept.usual_sessions.keep(facts, "usual_sessions");
  kept.usual_rejected.keep(facts, "usual_rejected_logins");
}

// A replay that has the pair's first flow rebuilds it, and so finds an incident where it was found before.
bool pair_history::was_counted(traffic_time start) {
  // One wrong time must not stop the count for ever.
  constexpr traffic_time max_replay = std::chrono::days(1);
  if (start > replayed_until_) return false;
  if (start > first_seen_) return replayed_until_ - start < max_replay;
  replayed_until_ = traffic_time::min();
  flows_ = outcomes_ = failures_ = 0;
  if (details_) {
    details_->count = 0;
    details_->measured = details_->steady = 0;
  }
  return false;
}

void pair_history::measure(const flow_record& record, feature_row& row, float source_hours) {
  const bool is_new = !was_counted(record.start);
  if (!details_ && (flows_ > 0 || row[feature::is_idle] == 0)) {
    details_ = std::make_unique<details>();
    details_->usual_sessions.begin_after(source_hours);
    details_->usual_rejected.begin_after(source_hours);
    if (flows_ > 0) remember(first_seen_, first_size_);
  }
  if (is_new && record.kind == record_kind::flow) {
    if (++flows_ == 1) first_size_ = record.sent.bytes;
    outcomes_ += one_if(row[feature::failed] >= 0);
    failures_ += one_if(row[feature::failed] == 1);
    if (details_) remember(record.start, record.sent.bytes);
  }
  first_seen_ = std::min(first_seen_, record.start);
  row[feature::pair_flows] = flows_;
  row[feature::pair_failed_ratio] = quotient(failures_, outcomes_);
  row[feature::pair_age] = in_seconds(record.start - first_seen_);
  if (!details_) return;
  if (is_new) measure_rhythm(row);
  measure_logins(record, row);
}

}  // namespace troupe::detection
