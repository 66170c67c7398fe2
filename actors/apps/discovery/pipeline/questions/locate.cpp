#include "actors/apps/discovery/pipeline/questions/locate.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/questions/bit_series.hpp"
#include "actors/apps/discovery/pipeline/questions/linear_fit.hpp"
#include "actors/apps/discovery/pipeline/questions/senders.hpp"

namespace troupe::questions {

namespace {

using occurrence_list = std::vector<value_series::occurrence>;

/// The prior weight of a window of bytes, where that of an inferred number is 1.
constexpr double window_weight = 0.01;
/// These multiply the weights of numbers across all types, and of those with the lowest bit first.
constexpr double across_types_weight = 0.25;
constexpr double reversed_weight = 0.1;
constexpr std::uint32_t max_window_bytes = 256;
constexpr std::uint32_t max_binary_bytes = 4;
constexpr std::uint32_t max_digits = 12;  // as in the longest BCD of M-Bus
constexpr std::size_t min_readings_for_bits = 4;
constexpr double impossible = -1e9;  // a logarithm

double log_of_sum(double left, double right) {
  return std::max(left, right) + std::log1p(std::exp(-std::abs(left - right)));
}

/// Which occurrence each reading shows, for a range of shifts of the clock.
struct alignment {
  double shift = 0;
  double prior = 0;
  std::vector<std::size_t> indices;
};

/// Returns the ways to read bytes of one width.
std::vector<field_hint> notations_of(field_hint field) {
  std::vector<field_hint> notations;
  const bool is_binary = field.number.written == number_format::digits::binary;
  field.kind = field_kind::number;
  field.number.is_signed = false;
  for (const auto order : {byte_order::big, byte_order::little}) {
    field.order = order;
    notations.push_back(field);
    notations.emplace_back(field).number.is_signed = true;
    if (field.width >= 4) notations.emplace_back(field).kind = field_kind::real;
    if (is_binary) notations.emplace_back(field).number.written = number_format::digits::bcd;
    if (field.width == 1) break;
  }
  return notations;
}

/// A location without a type holds in all types.
bool share_type(const field_hint& left, const field_hint& right) {
  return left.type == right.type || left.type.empty() || right.type.empty();
}

bool overlap(const location& left, const location& right) {
  if (left.multiplexer && right.multiplexer && left.bits && right.bits &&
      left.bits->page != right.bits->page)
    return false;
  return share_type(left.field, right.field) &&
         share_bytes(left.field, left.path, right.field, right.path);
}

/// Whether a location is read in the same way as another, but claims fewer bytes or only one type of all.
bool is_narrower(const location& part, const location& whole) {
  const field_hint& narrow = part.field;
  const field_hint& wide = whole.field;
  if (part.is_reversed != whole.is_reversed || part.bits.has_value() != whole.bits.has_value() ||
      part.path.text != whole.path.text || !whole.path.notation.empty() ||
      narrow.number.written != wide.number.written || narrow.kind != wide.kind)
    return false;
  if (narrow.type != wide.type) return wide.type.empty() && narrow.width <= wide.width;
  // Leading zeros and signs change no value, so the width that inference has found leaves room for larger ones.
  const auto is_near = [](double left, double right) {
    return std::abs(left - right) <= 1e-6 * std::abs(right);
  };
  const bool is_same_number = is_near(narrow.number.factor, wide.number.factor) &&
                              is_near(narrow.number.bias, wide.number.bias);
  return narrow.width < wide.width && part.condition == whole.condition && !is_same_number;
}

/// Weights count messages. As fractions they can be compared between groups.
double log_weight_in(const traffic_group& group, double weight) {
  return std::log(weight / static_cast<double>(group.messages.size()));
}

/// Takes each way to read bytes that the search comes to.
class candidate_scorer {
 public:
  /// Returns a figure that is higher for more promising values, or `impossible`. `weight` is their prior.
  virtual double score(location found, const std::vector<double>& values,
                       const std::vector<alignment>& alignments, double weight) = 0;
  /// Takes the weight of a candidate that is not worth reading.
  virtual void skip(double weight) = 0;
  /// How many of the highest bits of numbers are tried with all lengths.
  [[nodiscard]] virtual std::size_t max_tops() const = 0;

  virtual ~candidate_scorer() = default;
};

/// Goes through all ways to read the messages of a group, and all shifts of the clock.
class candidate_search {
 public:
  candidate_search(const traffic_group& group, const parsed_traffic& traffic,
                   const readings& measured, double max_shift, candidate_scorer& scorer)
      : group_(group),
        traffic_(traffic),
        measured_(measured),
        max_shift_(max_shift),
        scorer_(scorer) {}

  void run() {
    const bool is_can = group_.l4 == transport::can;
    const bool has_enough_readings = measured_.values.size() >= min_readings_for_bits;
    try_bytes(is_can || has_enough_readings);
    if (is_can || !has_enough_readings) return;  // A CAN controller fixes the order of bits.
    reversed_ = traffic_.with_reversed_bits();
    try_bytes(true);
  }

 private:
  [[nodiscard]] const parsed_traffic& bytes() const { return reversed_ ? *reversed_ : traffic_; }
  [[nodiscard]] double order_weight() const { return reversed_ ? reversed_weight : 1; }

  void try_bytes(bool tries_bits) {
    for (const auto& type : traffic_.types()) try_type(type, order_weight());
    if (const auto& all = traffic_.across_types())
      try_type(*all, order_weight() * across_types_weight);
    condition_.clear();
    if (tries_bits)
      for (const bit_series& series : bit_series_of(group_, bytes())) try_bits(series);
  }

  void try_type(const parsed_traffic::type_series& type, double prior) {
    if (reversed_ && !type.messages.can_be_hinted) return;  // Text is readable as it is.
    for (const auto& [condition, messages] : senders_of(group_, traffic_, type)) {
      condition_ = condition;
      // Readings are likelier to come from a type that is sent often.
      const double weight = prior * static_cast<double>(messages.size());
      for (const auto& series : type.fields) {
        if (series.has_windows)
          try_windows(sent_by(series, messages), max_window_bytes,
                      weight * series.prior * 10 * window_weight);
        else if (!reversed_)
          try_field(sent_by(series, messages), weight * series.prior);
      }
      try_windows(sent_by(type.messages, messages), type.window_bytes, weight * window_weight);
    }
  }

  static value_series sent_by(value_series series, const std::set<std::uint32_t>& messages) {
    std::erase_if(series.occurrences,
                  [&](const auto& value) { return !messages.contains(value.message); });
    return series;
  }

  /// Like a time, a line stands for the last of these messages up to it.
  [[nodiscard]] alignment align_lines(const occurrence_list& occurrences) const {
    std::map<double, std::size_t> index_by_line;
    for (std::size_t i = 0; i < occurrences.size(); ++i)
      index_by_line[static_cast<double>(group_.messages[occurrences[i].message].source)] = i;
    alignment exact{.prior = 1, .indices = {}};
    for (const double line : measured_.lines) {
      const auto next = index_by_line.upper_bound(line);
      exact.indices.push_back((next == index_by_line.begin() ? next : std::prev(next))->second);
    }
    return exact;
  }

  [[nodiscard]] std::vector<alignment> align(const occurrence_list& occurrences) const {
    if (!measured_.lines.empty() && !occurrences.empty()) return {align_lines(occurrences)};
    std::vector<alignment> alignments;
    if (measured_.seconds.empty() || occurrences.empty()) {
      for (std::size_t i = 0; i < occurrences.size(); ++i)
        alignments.push_back({0, 1 / static_cast<double>(occurrences.size()), {i}});
      return alignments;
    }
    std::vector<double> times;
    for (const auto& value : occurrences)
      times.push_back(
          std::chrono::duration<double>(group_.messages[value.message].since_start).count());
    const auto interval =
        std::max(0.1, (times.back() - times.front()) / static_cast<double>(times.size()));
    // Only those shifts are tried that leave the middle reading near the messages.
    const auto middle = measured_.seconds[measured_.seconds.size() / 2];
    const auto first_shift = std::clamp(times.front() - middle, -max_shift_, max_shift_);
    const auto last_shift = std::clamp(times.back() + interval - middle, -max_shift_, max_shift_);
    const auto steps =
        static_cast<int>(std::clamp(8 * (last_shift - first_shift) / interval, 120.0, 2000.0));
    const auto step = (last_shift - first_shift) / steps;
    std::vector<std::size_t> indices;
    for (int i = 0; i <= steps; ++i) {
      const auto shift = first_shift + i * step;
      indices.clear();
      for (const auto seconds : measured_.seconds)
        indices.push_back(static_cast<std::size_t>(
            std::upper_bound(times.begin() + 1, times.end(), seconds + shift) - times.begin() - 1));
      if (alignments.empty() || alignments.back().indices != indices)
        alignments.push_back({shift - step / 2, 0, indices});
      alignments.back().shift += step / 2;
      alignments.back().prior += 1.0 / (steps + 1);
    }
    return alignments;
  }

  void try_field(value_series series, double weight) {
    using enum field_kind;
    const auto kind = series.field.kind;
    if (series.field.width > 16 || kind == checksum || kind == length) return;
    // A sensor that has no value yet sends an empty cell or a NaN.
    std::erase_if(series.occurrences, [&](const auto& value) {
      return !parser::read_quantity(traffic_.bytes_of(value), kind, series.field.order,
                                    series.field.number);
    });
    const auto alignments = align(series.occurrences);
    if (kind != real) series.field.kind = number;
    series.field.number.factor = 1;
    series.field.number.bias = 0;
    evaluate(series, alignments,
             kind == number || kind == real || kind == enumeration ? weight : weight / 10);
    // The windows do not reach a field that moves or is written in digits.
    if (series.field.inferred_name.empty() &&
        series.field.number.written != number_format::digits::hex)
      return;
    for (auto& notation : notations_of(series.field)) {
      series.field = std::move(notation);
      evaluate(series, alignments, weight * window_weight);
    }
  }

  void try_windows(value_series messages, std::uint32_t max_end, double weight) {
    std::vector<alignment> alignments;
    for (std::uint32_t end = 1; end <= max_end && !messages.occurrences.empty(); ++end) {
      if (std::erase_if(messages.occurrences,
                        [&](const auto& message) { return message.size < end; }) > 0 ||
          end == 1)
        alignments = align(messages.occurrences);
      try_windows_before(end, messages, alignments, weight);
    }
  }

  /// Numbers in digits may be wider than binary ones. A part of one would fit too, with the other digits as its bias.
  void try_windows_before(std::uint32_t end, const value_series& messages,
                          const std::vector<alignment>& alignments, double weight) {
    bool has_digits = true;
    for (std::uint32_t width = 1;
         width <= std::min(end, has_digits ? max_digits : max_binary_bytes); ++width) {
      auto window = messages;
      for (auto& value : window.occurrences)
        value = {value.message, value.offset + end - width, width};
      const field_hint field{.type = messages.field.type,
                             .offset = messages.path.offset + end - width,
                             .width = width};
      const double prior = width == 3 || width > max_binary_bytes ? weight / 10 : weight;
      for (const field_hint& notation : notations_of(field)) {
        if (width > max_binary_bytes || notation.number.written != number_format::digits::binary)
          continue;
        window.field = notation;
        evaluate(window, alignments, prior);
      }
      window.field = field;
      has_digits = has_digits && try_digits(std::move(window), alignments, prior);
    }
  }

  /// Tries a window as BCD and as decimal characters. Returns false if it has anything else, as all wider ones then do.
  bool try_digits(value_series window, const std::vector<alignment>& all_alignments,
                  double weight) {
    const auto consists_of = [&](auto test) {
      return [this, test](const auto& value) {
        return std::ranges::all_of(bytes().bytes_of(value), test);
      };
    };
    // Meters fill BCD with ff while they have no value.
    const std::size_t blanks =
        std::erase_if(window.occurrences, consists_of([](auto byte) { return byte == 0xff; }));
    if (blanks >= window.occurrences.size() ||
        !std::ranges::all_of(window.occurrences,
                             consists_of([](auto byte) { return byte < 0xa0 && byte % 16 < 10; })))
      return false;
    const std::vector<alignment> without_blanks =
        blanks > 0 ? align(window.occurrences) : std::vector<alignment>();
    const std::vector<alignment>& alignments = blanks > 0 ? without_blanks : all_alignments;
    const field_hint field = window.field;
    for (const field_hint& notation : notations_of(field)) {
      if (2 * field.width > max_digits || notation.number.written != number_format::digits::bcd)
        continue;
      window.field = notation;
      evaluate(window, alignments, weight);
    }
    // Lines of text have their numbers as fields. Messages in hex digits may have one across several.
    if (window.can_be_hinted && !reversed_ &&
        std::ranges::all_of(window.occurrences,
                            consists_of([](auto byte) { return byte / 16 == 3; }))) {
      window.field = field;
      window.field.number.written = number_format::digits::decimal;
      evaluate(window, alignments, weight);
    }
    return true;
  }

  void try_bits(const bit_series& series) {
    const auto alignments = align(series.messages);
    const bool is_can = group_.l4 == transport::can;
    const double count = static_cast<double>(series.messages.size()) * order_weight() *
                         (series.type.empty() && !is_can ? across_types_weight : 1);
    const auto try_signal = [&](const signals::bit_signal& source, double weight) {
      std::vector<double> values;
      for (const signals::payload message : series.payloads)
        values.push_back(signals::read_value(message, source));
      if (source.is_signed && std::ranges::min(values) >= 0) return impossible;
      return score(location_of(series, source), values, alignments, weight);
    };
    // Outside of CAN, whole bytes are likelier than any signal.
    const double weight = is_can ? 2 * count : count * window_weight / 4;
    for (const auto& source : series.inferred) try_signal(source, weight);
    if (measured_.values.size() < min_readings_for_bits) return;
    // The highest bits of a number decide how well it fits. So only the best tops get all their lengths.
    const double any_weight = count * window_weight / 50;
    std::multimap<double, signals::bit_signal, std::greater<>> tops;
    for (const auto& top : tops_of(series)) tops.emplace(try_signal(top, any_weight), top);
    for (std::size_t rank = 0; const auto& [log_posterior, top] : tops) {
      const bool is_promising = rank++ < scorer_.max_tops() && log_posterior > impossible;
      for (const auto& source : other_lengths(series, top)) {
        if (is_promising) try_signal(source, any_weight);
        if (!is_promising) scorer_.skip(any_weight);
      }
    }
  }

  static location location_of(const bit_series& series, const signals::bit_signal& source) {
    return {.field = {.type = series.type,
                      .offset = source.bits.first_byte(),
                      .width = source.bits.end_byte() - source.bits.first_byte(),
                      .order = source.bits.order,
                      .number = {.is_signed = source.is_signed}},
            .can_be_hinted = series.can_be_hinted,
            .condition = {},
            .bits = source,
            .multiplexer = series.multiplexer};
  }

  void evaluate(const value_series& series, const std::vector<alignment>& alignments,
                double weight) {
    const auto& field = series.field;
    std::vector<double> values;
    for (const auto& value : series.occurrences) {
      const auto quantity =
          parser::read_quantity(bytes().bytes_of(value), field.kind, field.order, field.number);
      if (!quantity) return;
      values.push_back(*quantity);
    }
    if (values.empty() ||
        (field.number.is_signed && std::ranges::min(values) >= 0 && field.name.empty()))
      return;
    score({.field = field,
           .can_be_hinted = series.can_be_hinted,
           .condition = condition_,
           .path = series.path},
          values, alignments, weight);
  }

  double score(location found, const std::vector<double>& values,
               const std::vector<alignment>& alignments, double weight) {
    const auto is_constant = [](const auto& numbers) {
      return std::ranges::min(numbers) == std::ranges::max(numbers);
    };
    if (is_constant(values) && !is_constant(measured_.values)) return impossible;
    found.is_reversed = reversed_.has_value();
    found.can_be_hinted &= !found.is_reversed;
    return scorer_.score(std::move(found), values, alignments, weight);
  }

  const traffic_group& group_;
  const parsed_traffic& traffic_;
  const readings& measured_;
  double max_shift_;
  candidate_scorer& scorer_;
  std::string condition_;  // of the sender that is being tried
  std::optional<parsed_traffic> reversed_;  // while the lowest bit is tried first
};

/// Ranks the candidates by how well they follow the readings.
class location_ranker final : public candidate_scorer {
 public:
  location_ranker(const traffic_group& group, const parsed_traffic& traffic,
                  const readings& measured)
      : group_(group), traffic_(traffic), measured_(measured), fit_(measured) {}

  /// Keeps the location if its values fit, and returns the logarithm of its posterior weight.
  double score(location found, const std::vector<double>& values,
               const std::vector<alignment>& alignments, double weight) override {
    total_weight_ += weight;
    candidate out{std::move(found)};
    double best = impossible;
    std::vector<double> numbers(measured_.values.size());
    std::vector<double> fitted;
    std::optional<linear_fit> fit;
    for (const auto& [shift, prior, indices] : alignments) {
      std::ranges::transform(indices, numbers.begin(), [&](auto index) { return values[index]; });
      if (numbers != fitted) fit = fit_(fitted = numbers);
      if (!fit) continue;
      out.log_posterior =
          log_of_sum(out.log_posterior, fit->log_bayes_factor + std::log(prior * weight));
      // Of equally good shifts the smallest is shown.
      if (const auto rank = fit->log_bayes_factor - 1e-6 * std::abs(shift); rank > best) {
        best = rank;
        out.log_bayes_factor = fit->log_bayes_factor;
        out.found.field.number.factor = fit->factor;
        out.found.field.number.bias = fit->bias;
        out.found.clock_shift = shift;
        out.found.score = fit->log_bayes_factor + log_weight_in(group_, weight);
        out.found.error = fit->error;
        out.found.match = fit_.match_of(*fit, numbers);
      }
    }
    return best > impossible ? candidates_.emplace_back(std::move(out)).log_posterior : impossible;
  }

  void skip(double weight) override { total_weight_ += weight; }
  [[nodiscard]] std::size_t max_tops() const override { return 4; }

  std::vector<location> ranked() {
    constexpr std::size_t max_locations = 20;
    std::ranges::stable_sort(candidates_, std::greater{}, &candidate::log_posterior);
    const auto log_unrelated = std::log(total_weight_);
    std::vector<candidate> distinct;
    for (const auto& entry : candidates_) {
      const auto better = std::ranges::find_if(
          distinct, [&](const candidate& kept) { return overlap(kept.found, entry.found); });
      if (better != distinct.end()) {
        better->log_posterior = log_of_sum(better->log_posterior, entry.log_posterior);
        const double best_score = std::max(better->found.score, entry.found.score);
        if (replaces(entry, *better)) better->found = entry.found;
        better->found.score = best_score;
      } else if (distinct.size() < max_locations) {
        distinct.push_back(entry);
      }
    }
    std::vector<location> locations;
    for (auto& [found, log_posterior, log_bayes_factor] : distinct) {
      found.field.name = measured_.name;
      for (auto* number : {&found.field.number.factor, &found.field.number.bias})
        *number = parse_number<double>(short_number(*number, 6)).value_or(*number);
      if (found.bits) {
        found.bits->name = measured_.name;
        found.bits->factor = found.field.number.factor;
        found.bits->bias = found.field.number.bias;
      }
      found.log_evidence = log_posterior - log_unrelated;
      // A Bayes factor of B or more has a chance of at most 1/B (Markov's inequality).
      found.p_value = std::min(1.0, std::exp(log_unrelated - log_posterior));
      found.best_fit_probability =
          std::min(1.0, std::exp(log_posterior - log_of_rivals(found.field)));
      found.confidence = found.best_fit_probability * found.match.probability;
      if (found.p_value <= 0.05 || measured_.values.size() < 3)
        locations.push_back(std::move(found));
    }
    return locations;
  }

 private:
  struct candidate {
    location found;
    double log_posterior = impossible;
    double log_bayes_factor = 0;  // of its best fit
  };

  /// Adds up all explanations within the type of a field. On CAN, signals and the bytes of all types compete.
  [[nodiscard]] double log_of_rivals(const field_hint& field) const {
    double total = std::log(total_weight_);
    for (const candidate& entry : candidates_)
      if (group_.l4 == transport::can || share_type(field, entry.found.field))
        total = log_of_sum(total, entry.log_posterior);
    return total;
  }

  /// Whether a less likely candidate for the same bytes is the better way to name them.
  [[nodiscard]] bool replaces(const candidate& entry, const candidate& likelier) const {
    const location& other = entry.found;
    const location& kept = likelier.found;
    const double tolerance = measured_.resolution / 100;
    if (other.error > kept.error + tolerance) return false;
    // A DBC file knows no types and conditions, so a signal that fits as well stands for such bytes.
    if (group_.l4 == transport::can && !kept.bits && other.bits)
      return kept.condition.empty() ? traffic_.types().size() > 1 : other.bits->page.has_value();
    // A wider number fits better if its constant byte makes the bias a usual one.
    return other.error >= kept.error - tolerance &&
           entry.log_bayes_factor > likelier.log_bayes_factor - 0.1 && is_narrower(other, kept);
  }

  const traffic_group& group_;
  const parsed_traffic& traffic_;
  const readings& measured_;
  linear_fitter fit_;
  double total_weight_ = 0;
  std::vector<candidate> candidates_;
};

/// Passes the candidates on to the trials with unrelated readings.
class chance_scorer final : public candidate_scorer {
 public:
  chance_scorer(const traffic_group& group, chance_meter& meter) : group_(group), meter_(meter) {}

  double score(location /*found*/, const std::vector<double>& values,
               const std::vector<alignment>& alignments, double weight) override {
    // Another length of a number hardly makes up for more than this fraction of the variance.
    constexpr double max_shortfall = 0.25;
    meter_.begin_candidate(log_weight_in(group_, weight));
    double best = impossible;
    std::vector<double> numbers;
    std::vector<double> offered;
    for (const alignment& entry : alignments) {
      numbers.resize(entry.indices.size());
      std::ranges::transform(entry.indices, numbers.begin(),
                             [&](auto index) { return values[index]; });
      if (numbers == offered) continue;
      best = std::max(best, meter_.offer(numbers));
      std::swap(numbers, offered);
    }
    return best < -max_shortfall ? impossible : best;
  }

  void skip(double /*weight*/) override {}
  /// The trials share them, so those are taken with which any trial comes nearest to the real match.
  [[nodiscard]] std::size_t max_tops() const override { return 12; }

 private:
  const traffic_group& group_;
  chance_meter& meter_;
};

}  // namespace

std::vector<location> locate(const traffic_group& group, const parsed_traffic& traffic,
                             const readings& measured, double max_shift) {
  const readings subset = thinned(measured);
  location_ranker ranker(group, traffic, subset);
  candidate_search(group, traffic, subset, max_shift, ranker).run();
  return ranker.ranked();
}

void search_by_chance(const traffic_group& group, const parsed_traffic& traffic,
                      const readings& measured, double max_shift, chance_meter& meter) {
  const readings subset = thinned(measured);
  chance_scorer scorer(group, meter);
  candidate_search(group, traffic, subset, max_shift, scorer).run();
}

}  // namespace troupe::questions
