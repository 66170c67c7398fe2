#include "actors/modules/learning/knowledge.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::learning {
namespace {

// How many findings the feedback on relatives may stand for, however much of it there is.
constexpr double max_category_weight = 1;
constexpr double max_rule_weight = 8;

// It takes twelve rejected findings and no accepted one to bring the interval below this.
constexpr double refuted_precision = 0.25;
// A rejection fades below this in 300 days.
constexpr double min_doubt_weight = 0.1;

double wilson_bound(const precision& counts, double z) {
  const double weight = counts.weight();
  const double variance = weight > 0 ? counts.accepted * counts.rejected / weight : 0;
  const double bound = counts.accepted + z * z / 2 + z * std::sqrt(variance + z * z / 4);
  return std::clamp(bound / (weight + z * z), 0.0, 1.0);
}

precision precision_in(const precision_table& table, std::string_view name) {
  const auto entry = table.find(name);
  return entry == table.end() ? precision{} : entry->second;
}

precision without_part(const precision& whole, const precision& part) {
  return {std::max(whole.accepted - part.accepted, 0.0),
          std::max(whole.rejected - part.rejected, 0.0)};
}

precision limited_to(const precision& counts, double max_weight) {
  const double factor = max_weight / std::max(counts.weight(), max_weight);
  return {counts.accepted * factor, counts.rejected * factor};
}

bool is_rejected_by_several(const precision& all, const precision_table& by_person) {
  return !by_person.empty() && std::ranges::all_of(by_person, [&](const auto& person) {
    return without_part(all, person.second).high() < refuted_precision;
  });
}

}  // namespace

void precision::add(const precision& other, double factor) {
  accepted += other.accepted * factor;
  rejected += other.rejected * factor;
}

double precision::estimate(double prior) const { return (accepted + 2 * prior) / (weight() + 2); }
double precision::low() const { return wilson_bound(*this, -1.96); }
double precision::high() const { return wilson_bound(*this, 1.96); }

candidate candidate::of(const judged_finding& record) {
  const auto people = [&](verdict value) {
    return static_cast<int>(std::ranges::count(record.judgements, value, &judgement::value));
  };
  return {.id = record.id,
          .rule = record.item.rule,
          .category = record.item.category,
          .level = record.item.level,
          .confidence = record.item.confidence,
          .group = record.group,
          .created = record.created,
          .accepted = people(verdict::right),
          .rejected = people(verdict::wrong) + people(verdict::not_worth_it),
          .duplicate = people(verdict::duplicate)};
}

knowledge::knowledge(const tallies& sums, unix_seconds now) {
  for (const auto& [key, sum] : sums) {
    if (key.scope > tally_scope::group) break;
    const double factor = fading(key.period, now);
    const precision counts{static_cast<double>(sum.right) * factor,
                           static_cast<double>(sum.rejected()) * factor};
    if (key.scope == tally_scope::group) {
      groups_[key.detail].add(counts);
      continue;
    }
    rule_details& rule = details_[key.rule];
    if (key.scope == tally_scope::confidence) {
      rule.by_confidence.at(static_cast<std::size_t>(bin_of(key))).add(counts);
      continue;
    }
    rules_[key.rule].add(counts);
    if (!key.category.empty()) categories_[key.category].add(counts);
    severities_[std::string(to_string(key.level))].add(counts);
    rule.all.add(counts);
    rule.by_category[key.category].add(counts);
    rule.by_level.at(static_cast<std::size_t>(key.level)).add(counts);
    if (key.level == severity::critical) rule.critical_by_person[key.detail].add(counts);
  }
  for (auto& [name, rule] : details_) {
    rule.is_doubted = std::ranges::count_if(rule.critical_by_person, [](const auto& person) {
                        return person.second.rejected >= min_doubt_weight;
                      }) > 1;
    rule.is_refuted = is_rejected_by_several(rule.by_level.back(), rule.critical_by_person);
  }
}

precision knowledge::of_rule(std::string_view rule) const { return precision_in(rules_, rule); }

precision knowledge::of_group(const std::string& group) const {
  const auto entry = groups_.find(group);
  return entry == groups_.end() ? precision{} : entry->second;
}

// Each estimate is the prior of the next, from the farthest relatives to the finding itself.
double knowledge::confidence_of(const candidate& item, bool counts_rejections) const {
  static const rule_details unknown_rule;
  const auto entry = details_.find(item.rule);
  const rule_details& rule = entry == details_.end() ? unknown_rule : entry->second;
  const precision other_rules = without_part(precision_in(categories_, item.category),
                                             precision_in(rule.by_category, item.category));
  const precision& alike =
      item.confidence
          ? rule.by_confidence.at(static_cast<std::size_t>(confidence_bin(*item.confidence)))
          : rule.by_level.at(static_cast<std::size_t>(item.level));
  double chance = std::clamp(item.confidence.value_or(0.5), 0.01, 0.99);
  for (const precision& counts :
       {limited_to(other_rules, max_category_weight),
        limited_to(without_part(rule.all, alike), max_rule_weight), alike, of_group(item.group),
        precision{static_cast<double>(item.accepted), static_cast<double>(item.rejected)}})
    chance = precision{counts.accepted, counts_rejections ? counts.rejected : 0}.estimate(chance);
  return chance;
}

bool knowledge::is_doubted(const std::string& rule) const {
  const auto entry = details_.find(rule);
  return entry != details_.end() && entry->second.is_doubted;
}

bool knowledge::is_refuted(const std::string& rule) const {
  const auto entry = details_.find(rule);
  return entry != details_.end() && entry->second.is_refuted;
}

}  // namespace troupe::learning
