#include "actors/apps/discovery/ingest/logs/echo_filter.hpp"

#include <troupe/support/text.hpp>

#include <cmath>
#include <map>

namespace troupe::logs {
namespace {

constexpr std::size_t max_part_bytes = 4096;  // It limits the work of the search.

bool has_fraction(const log_record& record) {
  return record.seconds && *record.seconds != std::floor(*record.seconds);
}

bool repeats(const log_record& first, const log_record& second) {
  const double max_seconds = has_fraction(first) || has_fraction(second) ? 0.1 : 1;
  const bool is_answer = first.dir && second.dir && first.dir != second.dir;
  // A program that decodes a message may log its payload again.
  const bool is_part = first.wording != second.wording && second.wording != 0 &&
                       !second.bytes.empty() && second.bytes.size() <= max_part_bytes &&
                       as_text(first.bytes).find(as_text(second.bytes)) != std::string_view::npos;
  return ((first.wording != 0 && first.bytes == second.bytes) || is_part) &&
         first.flow == second.flow && !is_answer &&
         std::abs(first.seconds.value_or(0) - second.seconds.value_or(0)) <= max_seconds;
}

}  // namespace

echo_filter::echo_filter(const record_queue& sample) {
  struct wording_use {
    std::size_t lines = 0;
    std::size_t echoes = 0;
    std::set<std::string_view> messages;
  };
  std::map<std::size_t, wording_use> uses;
  std::size_t pairs = 0;
  std::size_t paired_until = 0;
  bool has_fractions = false;
  bool varies = false;
  for (std::size_t i = 0; i < sample.size(); ++i) {
    const log_record& record = sample[i];
    wording_use& use = uses[record.wording];
    ++use.lines;
    varies = varies || record.bytes != sample[0].bytes;
    if (i == 0 || !repeats(sample[i - 1], record)) continue;
    if (record.wording != sample[i - 1].wording) {
      ++use.echoes;
      use.messages.insert(as_text(record.bytes));
    } else if (i > paired_until && record.seconds == sample[i - 1].seconds) {
      ++pairs;
      paired_until = i + 1;
      has_fractions = has_fractions || has_fraction(record);
    }
  }
  for (const auto& [wording, use] : uses)
    if (use.messages.size() > 1 && use.echoes * 10 >= use.lines * 9) echo_wordings_.insert(wording);
  has_pairs_ = has_fractions && varies && pairs >= 3 && pairs * 20 >= sample.size() * 9;
}

bool echo_filter::is_echo(const log_record& record) const {
  if (!held_ || !repeats(*held_, record)) return false;
  if (record.wording != held_->wording) return echo_wordings_.contains(record.wording);
  return has_pairs_ && !has_dropped_twin_ && record.seconds == held_->seconds;
}

void echo_filter::process(record_queue& records, bool is_last) {
  if (echo_wordings_.empty() && !has_pairs_) return;
  for (log_record& record : std::exchange(records, {})) {
    has_dropped_twin_ = is_echo(record);
    if (has_dropped_twin_ && held_) {
      ++dropped_;
      if (!held_->dir) held_->dir = record.dir;
    } else if (auto earlier = std::exchange(held_, std::move(record))) {
      records.push_back(*std::move(earlier));
    }
  }
  if (is_last && held_) records.push_back(*std::exchange(held_, {}));
}

}  // namespace troupe::logs
