#include "actors/modules/learning/ranking.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <tuple>

namespace troupe::learning {
namespace {

constexpr std::array severity_weights{0.1, 0.2, 0.4, 0.7, 1.0};
constexpr std::array standing_scores{100.0, 80.0, 10.0, 5.0, 0.0};  // the borders of the parts
constexpr double novelty_half_life_days = 7;
constexpr std::size_t uncertain_interval = 10;

struct ranked_rule {
  precision counts = {};
  double min_confidence = 0;
  int groups = 0;  // that the pass for diversity has met
  bool is_proposed = false;
  bool is_shown = false;
};

standing standing_of(const candidate& item, const knowledge& learned, bool is_below_threshold) {
  const bool is_critical = item.level == severity::critical;
  const int against = item.rejected + item.duplicate;
  if (against > item.accepted && against > (is_critical ? 1 : 0)) return standing::dismissed;
  if (is_critical)
    return item.accepted == 0 && learned.is_refuted(item.rule) ? standing::ordinary
                                                               : standing::critical;
  return is_below_threshold && item.accepted == 0 ? standing::held_back : standing::ordinary;
}

/// The passes of one ranking. Until `diversify` ends, a score is from 0 to 1 within its part.
class ranking_passes {
 public:
  explicit ranking_passes(std::span<const candidate> candidates) : candidates_(candidates) {}

  void score(const knowledge& learned, const threshold_table& thresholds, unix_seconds now) {
    entries_.reserve(candidates_.size());
    for (const candidate& item : candidates_) {
      const auto [known, is_first] = rules_.try_emplace(item.rule);
      ranked_rule& rule = *rule_of_.emplace_back(&known->second);
      if (is_first) {
        rule.counts = learned.of_rule(item.rule);
        if (thresholds.contains(item.rule))
          rule.min_confidence = thresholds.at(item.rule).percent / 100.0;
      }
      const double confidence = learned.confidence_of(item);
      const standing part = standing_of(item, learned, confidence < rule.min_confidence);
      // The rejections of a single person do not move a critical rule behind the others.
      const bool is_protected = part == standing::critical && !learned.is_doubted(item.rule);
      const double chance = is_protected ? learned.confidence_of(item, false) : confidence;
      const double feedback = is_protected ? rule.counts.accepted : rule.counts.weight();
      const double days = std::max(static_cast<double>(day_of(now) - day_of(item.created)), 0.0);
      const double novelty =
          0.75 + 0.2 * std::exp2(-days / novelty_half_life_days) + 0.05 / (1 + feedback);
      // The square lets a reliable rule pass a doubtful one of the next higher severity.
      entries_.push_back({.index = entries_.size(),
                          .score = severity_weights.at(static_cast<std::size_t>(item.level)) *
                                   chance * chance * novelty,
                          .confidence = confidence,
                          .part = part,
                          .is_new = days < novelty_half_life_days});
    }
    sort();
  }

  void diversify() {
    std::unordered_map<std::string_view, int> groups(entries_.size());
    for (ranked_finding& entry : entries_) {
      int& rule_groups = rule_of_[entry.index]->groups;
      entry.group_ahead = groups[candidates_[entry.index].group]++;
      if (entry.group_ahead == 0) ++rule_groups;
      entry.rule_ahead = std::max(rule_groups - 1, 0);
      entry.score *= (0.25 + 1.5 / (2 + entry.group_ahead)) * (0.8 + 0.2 / (1 + entry.rule_ahead));
      // Each critical rule shows one finding before any shows two, so none is buried under the others.
      if (entry.part == standing::critical)
        entry.score = entry.score / 2 + (entry.group_ahead + entry.rule_ahead == 0 ? 0.5 : 0);
      const auto part = static_cast<std::size_t>(entry.part);
      entry.score = std::lerp(standing_scores.at(part + 1), standing_scores.at(part), entry.score);
    }
    sort();
  }

  /// Gives every tenth position to a rule that has not been shown, since a rule that is never shown
  /// gets no feedback that could correct its precision.
  std::vector<ranked_finding> mix_in_uncertain() {
    std::vector<std::size_t> waiting = uncertain_positions();
    const bool critical_ones_fit =
        entries_.size() <= first_page_size || entries_[first_page_size].part != standing::critical;
    std::vector<ranked_finding> mixed;
    mixed.reserve(entries_.size());
    const auto show = [&](const ranked_finding& entry) {
      rule_of_[entry.index]->is_shown |= candidates_[entry.index].is_open();
      mixed.push_back(entry);
    };
    std::size_t next_slot = uncertain_interval - 1;
    for (const ranked_finding& entry : entries_) {
      const bool gives_way = entry.part != standing::critical || !critical_ones_fit;
      while (gives_way && mixed.size() >= next_slot && !waiting.empty()) {
        ranked_finding& uncertain = entries_[waiting.back()];
        waiting.pop_back();
        if (rule_of_[uncertain.index]->is_shown) continue;
        uncertain.is_uncertain = true;
        uncertain.score = std::min(entry.score, mixed.back().score);
        show(uncertain);
        next_slot += uncertain_interval;
      }
      if (!entry.is_uncertain) show(entry);
    }
    return mixed;
  }

 private:
  void sort() {
    std::ranges::sort(entries_, [&](const ranked_finding& a, const ranked_finding& b) {
      if (a.part != b.part) return a.part < b.part;
      if (a.score != b.score) return a.score > b.score;
      const std::string& first = candidates_[a.index].id;
      const std::string& second = candidates_[b.index].id;
      return first.size() != second.size() ? first.size() < second.size() : first < second;
    });
  }

  /// Returns where the best open finding of each rule stands, that with the widest interval last.
  std::vector<std::size_t> uncertain_positions() {
    std::vector<std::size_t> positions;
    for (std::size_t position = 0; position < entries_.size(); ++position) {
      const std::size_t index = entries_[position].index;
      if (rule_of_[index]->is_proposed || !candidates_[index].is_open()) continue;
      rule_of_[index]->is_proposed = true;
      positions.push_back(position);
    }
    std::ranges::sort(positions, std::greater(), [&](std::size_t position) {
      const precision& counts = rule_of_[entries_[position].index]->counts;
      return std::pair(counts.low() - counts.high(), position);
    });
    return positions;
  }

  std::span<const candidate> candidates_;
  std::unordered_map<std::string_view, ranked_rule> rules_;
  std::vector<ranked_rule*> rule_of_;  // for each candidate
  std::vector<ranked_finding> entries_;
};

std::string standing_reason(const ranked_finding& entry, const candidate& item) {
  switch (entry.part) {
    case standing::critical: return "critical, so on top until several people reject it";
    case standing::held_back: return "held back by the threshold of its rule";
    case standing::dismissed: return item.rejected > 0 ? "rejected" : "marked as a duplicate";
    case standing::ordinary: break;
  }
  if (item.level == severity::critical) return "critical, but several people reject its kind";
  return fmt::format("{} severity", to_string(item.level));
}

}  // namespace

std::string_view to_string(standing value) noexcept {
  constexpr std::array names{"critical", "ordinary", "held_back", "dismissed"};
  return names[static_cast<std::size_t>(value)];
}

std::vector<ranked_finding> rank(std::span<const candidate> candidates, const knowledge& learned,
                                 const threshold_table& thresholds, unix_seconds now) {
  ranking_passes passes(candidates);
  passes.score(learned, thresholds, now);
  passes.diversify();
  return passes.mix_in_uncertain();
}

std::string reason_for(const ranked_finding& entry, const candidate& item, const knowledge& learned,
                       bool uses_feedback) {
  std::string text = entry.is_uncertain ? "shown because its rule needs more feedback; " : "";
  text += standing_reason(entry, item);
  if (item.is_reopened) text += "; came again after one person dismissed it";
  if (item.accepted > 0) text += fmt::format("; confirmed by {}", item.accepted);
  text += fmt::format("; {:.0f} % likely right", 100 * entry.confidence);
  const precision rule = learned.of_rule(item.rule);
  const precision group = learned.of_group(item.group);
  const char* unlearned = uses_feedback ? "; no recent feedback on its rule"
                                        : "; a gate has switched learned ranking off";
  text += rule.weight() < 0.5 ? unlearned
                              : fmt::format("; {:.0f} of {:.0f} accepted in its rule",
                                            rule.accepted, rule.weight());
  if (rule.weight() < 0.5 && learned.by_category().contains(item.category))
    text += ", but some on its category";
  if (group.weight() >= 0.5 && item.is_open())
    text += fmt::format(", {:.0f} of {:.0f} among near repeats", group.accepted, group.weight());
  if (entry.is_new) text += "; new";
  if (entry.group_ahead > 0)
    text += fmt::format("; behind {} of its near repeats", entry.group_ahead);
  else if (entry.rule_ahead > 0)
    text += fmt::format("; behind {} of its rule", entry.rule_ahead);
  return text;
}

}  // namespace troupe::learning
