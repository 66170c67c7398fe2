#include "actors/modules/rollouts/answer_changes.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::rollouts {
namespace {

// In standard deviations. Thousands of statements are read again and again, and any of them can show a change.
// A pass needs all of them, so only the repeated reading counts there.
constexpr double deviations_of_change = 5;
constexpr double deviations_of_pass = 3.3;
constexpr std::size_t nulls_aspect = 0;
constexpr std::size_t shape_aspect = 1;
constexpr std::size_t values_aspect = 2;

struct answer_fraction {
  double total;
  double value;

  answer_fraction(std::uint64_t count, std::uint64_t answers)
      : total(static_cast<double>(answers)),
        value(static_cast<double>(std::min(count, answers)) / total) {}

  /// To an end of Wilson's interval: the lower one for negative `deviations`.
  [[nodiscard]] double distance(double deviations) const {
    const double square = deviations * deviations;
    const double spread = deviations * std::sqrt(total * value * (1 - value) + square / 4);
    return (total * value + square / 2 + spread) / (total + square) - value;
  }
};

// An end of Newcombe's interval for `first - second`.
double difference_bound(const answer_fraction& first, const answer_fraction& second,
                        double deviations) {
  return first.value - second.value +
         std::copysign(std::hypot(first.distance(deviations), second.distance(-deviations)),
                       deviations);
}

class field_comparer {
 public:
  field_comparer(const std::string& path, answer_comparison& out) : path_(path), out_(out) {}

  // A field that only one version has is a change of shape, and nothing else.
  void compare(const field_counts& candidate, const field_counts& active) {
    add(shape_aspect, candidate.present, active.present, [] { return "is present"; });
    if (candidate.present > 0 && active.present > 0) {
      add_nulls(candidate.only_nulls, active.only_nulls, active.present, "is null or NaN");
      add_nulls(candidate.with_nulls, active.with_nulls, active.present, "has a null or NaN");
    }
    add_labels(shape_aspect, candidate.types, active.types);
    add_labels(values_aspect, candidate.classes, active.classes);
    for (const auto& [measure, histogram] : candidate.measures) {
      if (const auto other = active.measures.find(measure); other != active.measures.end())
        add_thresholds(measure, histogram, other->second);
    }
    for (const answer_change& each : clearest_) {
      answer_change& overall = out_.aspects.at(each.aspect).clearest;
      if (each.min_difference > overall.min_difference) overall = each;
    }
    const auto* proven = std::ranges::find_if(
        clearest_, [](const answer_change& each) { return each.min_difference > 0; });
    if (proven != clearest_.end()) out_.changes.push_back(*proven);
  }

 private:
  template <class Predicate>
  void add(std::size_t aspect, std::uint64_t count, std::uint64_t active_count,
           const Predicate& predicate) {
    const answer_fraction candidate(count, out_.answers);
    const answer_fraction active(active_count, out_.active_answers);
    // Fewer nulls are no harm.
    const auto bound = [&](double deviations) {
      return std::max(
          difference_bound(candidate, active, deviations),
          aspect == nulls_aspect ? -1 : difference_bound(active, candidate, deviations));
    };
    double& max_difference = out_.aspects.at(aspect).max_difference;
    max_difference = std::max(max_difference, bound(deviations_of_pass));
    const double min_difference = bound(-deviations_of_change);
    if (min_difference <= clearest_.at(aspect).min_difference) return;
    clearest_.at(aspect) = {
        .aspect = aspect,
        .field = path_,
        .statement =
            concat({path_.empty() || path_[0] == '[' ? "the answer" : "", path_, " ", predicate()}),
        .fraction = candidate.value,
        .active_fraction = active.value,
        .min_difference = min_difference};
  }

  void add_nulls(std::uint64_t nulls, std::uint64_t active_nulls, std::uint64_t active_present,
                 const char* predicate) {
    add(nulls_aspect, nulls, active_nulls, [&] { return predicate; });
    const bool is_lost = 10 * nulls >= 9 * out_.answers &&
                         2 * (active_present - active_nulls) >= out_.active_answers;
    const answer_change& found = clearest_[nulls_aspect];
    if (is_lost && (!out_.lost_value || found.min_difference > out_.lost_value->min_difference))
      out_.lost_value = found;
  }

  void add_labels(std::size_t aspect, const label_counts& candidate, label_counts active) {
    if (candidate.empty() || active.empty()) return;
    for (const auto& entry : candidate)
      add(aspect, entry.second, active[entry.first], [&] { return concat({"is ", entry.first}); });
    for (const auto& entry : active) {
      if (!candidate.contains(entry.first))
        add(aspect, 0, entry.second, [&] { return concat({"is ", entry.first}); });
    }
  }

  void add_thresholds(const std::string& measure, value_histogram candidate,
                      value_histogram active) {
    candidate.coarsen(active.shift);
    active.coarsen(candidate.shift);
    for (const auto& entry : active.bins) candidate.bins.try_emplace(entry.first, 0);
    std::uint64_t below = 0;
    std::uint64_t active_below = 0;
    for (const auto& entry : candidate.bins) {
      add(measure == items_measure ? shape_aspect : values_aspect, below, active_below, [&] {
        return concat(
            {"has ", measure, " below ", short_number(candidate.lower_edge(entry.first), 4)});
      });
      below += entry.second;
      active_below += active.bins[entry.first];
    }
  }

  const std::string& path_;
  answer_comparison& out_;
  std::array<answer_change, answer_aspects.size()> clearest_;
};

// Those that the active version has in half of its answers. An object stands for nothing but its members, and the
// items of a list and the length of a stream are no fields.
std::vector<std::string> usual_fields(const answer_tally& tally,
                                      const std::vector<std::string>& ignored_fields) {
  std::vector<std::string> out;
  for (const auto& entry : tally.fields) {
    const std::string& path = entry.first;
    if (path.empty() || path.ends_with("[]") || path == "(stream)" ||
        is_within_fields(path, ignored_fields) ||
        2 * tally.counts(path, 0).present < tally.answers(0))
      continue;
    std::erase_if(out, [&](const std::string& outer) { return is_within_fields(path, {outer}); });
    out.push_back(path);
  }
  return out;
}

// The change is that of the field whose loss is least certain.
std::optional<answer_change> lost_fields_of(const answer_tally& tally, std::size_t arm,
                                            const std::vector<std::string>& fields) {
  std::optional<answer_change> out;
  for (const std::string& path : fields) {
    const answer_fraction candidate(tally.counts(path, arm).present, tally.answers(arm));
    const answer_fraction active(tally.counts(path, 0).present, tally.answers(0));
    if (10 * tally.counts(path, arm).present > tally.answers(arm)) return std::nullopt;
    const double min_difference = difference_bound(active, candidate, -deviations_of_change);
    if (out && min_difference >= out->min_difference) continue;
    out = answer_change{
        .aspect = shape_aspect,
        .field = path,
        .statement =
            concat({path, fields.size() > 1 ? ", like all other fields," : "", " is missing"}),
        .fraction = 1 - candidate.value,
        .active_fraction = 1 - active.value,
        .min_difference = min_difference};
  }
  return out;
}

}  // namespace

std::string answer_change::sentence(const std::string& version, const std::string& primary) const {
  return concat({statement, " in ", percent_text(fraction), " of the answers of ", version,
                 ", against ", percent_text(active_fraction), " of ", primary});
}

answer_comparison compare_answers(const answer_tally& tally, std::size_t arm,
                                  const std::vector<std::string>& ignored_fields) {
  answer_comparison out{.answers = tally.answers(arm), .active_answers = tally.answers(0)};
  for (const auto& [path, arms] : tally.fields) {
    if (out.answers > 0 && out.active_answers > 0 && !is_within_fields(path, ignored_fields))
      field_comparer(path, out).compare(tally.counts(path, arm), tally.counts(path, 0));
  }
  if (out.answers > 0 && out.active_answers > 0)
    out.lost_fields = lost_fields_of(tally, arm, usual_fields(tally, ignored_fields));
  // With nothing to compare, nothing has passed.
  for (aspect_bounds& aspect : out.aspects) {
    if (aspect.clearest.statement.empty()) aspect.max_difference = 1;
  }
  std::ranges::stable_sort(out.changes, {}, &answer_change::aspect);
  return out;
}

bool has_answer_criterion(const rollout_criteria& criteria) {
  return criteria.nulls || criteria.shape || criteria.values;
}

bool has_answer_options(const rollout_options& options) {
  return options.tolerance || !options.ignored_fields.empty() ||
         has_answer_criterion(options.criteria) ||
         std::ranges::any_of(options.steps, [](const rollout_step& step) {
           return step.criteria && has_answer_criterion(*step.criteria);
         });
}

}  // namespace troupe::rollouts
