#include "actors/modules/learning/tally.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "actors/modules/learning/insights.hpp"

namespace troupe::learning {
namespace {

// A weight grows from 2^12 to 2^28 in an era, which leaves room for 2^35 judgements in a sum.
constexpr double first_weight = 4096;
constexpr std::int64_t era_days = std::int64_t{16} * half_life_days;
constexpr std::int64_t days_from_monday_to_epoch = 3;
constexpr double delay_bins_per_doubling = 4;

tally tally_of_verdict(verdict value, std::int64_t amount) {
  return {.right = value == verdict::right ? amount : 0,
          .wrong = value == verdict::wrong ? amount : 0,
          .duplicate = value == verdict::duplicate ? amount : 0,
          .not_worth_it = value == verdict::not_worth_it ? amount : 0};
}

void add_to_key(tallies& sums, tally_key key, const tally& amount) {
  const auto entry = sums.try_emplace(std::move(key)).first;
  entry->second.add(amount);
  if (entry->second == tally{}) sums.erase(entry);
}

tally_key key_of_kind(tally_scope scope, std::int64_t period, const finding& item,
                      std::string detail = {}) {
  return {scope, period, item.rule, item.category, item.level, std::move(detail)};
}

// A clock that is ahead must not put a finding into a week that has not begun. A finding from an old
// capture is new work for the team, and would otherwise be in no week of the insights.
unix_seconds time_of_event(unix_seconds stated, unix_seconds stored) {
  const bool is_recent = stated > 0 && week_of(stored) - week_of(stated) < insight_weeks;
  return is_recent ? std::min(stated, stored) : stored;
}

void add_weights(tallies& sums, const judged_finding& record, int sign) {
  const finding& item = record.item;
  const std::int64_t people = std::ranges::count_if(
      record.judgements, [](const judgement& each) { return each.value != verdict::duplicate; });
  for (const judgement& each : record.judgements) {
    if (each.value == verdict::duplicate) continue;
    const std::int64_t era = day_of(each.time) / era_days;
    const double growth =
        std::exp2(static_cast<double>(day_of(each.time) % era_days) / half_life_days);
    const tally amount = tally_of_verdict(
        each.value, sign * std::llround(first_weight * growth / static_cast<double>(people)));
    const std::string person = item.level == severity::critical ? each.person : std::string();
    add_to_key(sums, key_of_kind(tally_scope::kind, era, item, person), amount);
    add_to_key(sums, {.scope = tally_scope::group, .period = era, .detail = record.group}, amount);
    if (!item.confidence) continue;
    const std::string bin = std::to_string(confidence_bin(*item.confidence));
    add_to_key(sums, key_of_kind(tally_scope::confidence, era, item, bin), amount);
  }
}

}  // namespace

void tally::add(const tally& other) {
  right += other.right;
  wrong += other.wrong;
  duplicate += other.duplicate;
  not_worth_it += other.not_worth_it;
  findings += other.findings;
  open += other.open;
  repeats += other.repeats;
}

void add_tallies(tallies& sums, const judged_finding& record, int sign) {
  const auto count = [&](unix_seconds time, const tally& amount) {
    add_to_key(sums, key_of_kind(tally_scope::week, week_of(time), record.item), amount);
  };
  count(time_of_event(record.item.first_seen, record.created),
        {.findings = sign, .open = record.judgements.empty() ? sign : 0});
  if (record.item.count > 1)
    count(time_of_event(record.item.last_seen, record.updated),
          {.repeats = sign * (record.item.count - 1)});
  if (record.judgements.empty()) return;
  add_weights(sums, record, sign);
  for (const judgement& each : record.judgements)
    count(each.time, tally_of_verdict(each.value, sign));
  const unix_seconds first =
      std::ranges::min_element(record.judgements, {}, &judgement::time)->time;
  const double wait = std::max(1.0, static_cast<double>(first - record.created));
  const std::string bin = std::to_string(std::lround(std::log2(wait) * delay_bins_per_doubling));
  add_to_key(sums, {.scope = tally_scope::delay, .period = week_of(first), .detail = bin},
             {.findings = sign});
}

std::int64_t day_of(unix_seconds time) { return std::max<unix_seconds>(time, 0) / day_in_seconds; }

std::int64_t week_of(unix_seconds time) { return (day_of(time) + days_from_monday_to_epoch) / 7; }

unix_seconds start_of_week(std::int64_t week) {
  return (week * 7 - days_from_monday_to_epoch) * day_in_seconds;
}

double fading(std::int64_t era, unix_seconds now) {
  const std::int64_t days = std::max<std::int64_t>(day_of(now) - era * era_days, 0);
  return std::exp2(-static_cast<double>(days) / half_life_days) / first_weight;
}

double delay_of_bin(int bin) { return std::round(std::exp2(bin / delay_bins_per_doubling)); }

int confidence_bin(double confidence) {
  return confidence > 0 ? static_cast<int>(std::min(confidence, 0.999) * confidence_bins) : 0;
}

int bin_of(const tally_key& key) {
  int bin = 0;
  std::from_chars(key.detail.data(), key.detail.data() + key.detail.size(), bin);
  return bin;
}

}  // namespace troupe::learning
