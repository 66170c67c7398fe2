#include "actors/modules/tracing/surge.hpp"

#include <algorithm>
#include <cmath>
#include <limits>

namespace troupe::tracing {
namespace {

constexpr double max_cutoff_odds = 16;

struct bad_part {
  double bad = 0;
  double all = 0;

  void add(bool is_bad, double amount) {
    bad += is_bad ? amount : 0;
    all += amount;
  }
  [[nodiscard]] double good() const { return all - bad; }
  [[nodiscard]] double log_likelihood() const {
    const auto term = [this](double part) { return part > 0 ? part * std::log(part / all) : 0; };
    return term(bad) + term(good());
  }
};

/// The part in which the bad trials exceed the ratio `cutoff` by the largest number (Kadane's algorithm).
std::pair<std::size_t, std::size_t> best_part(std::span<const trial> trials, std::size_t from,
                                              double cutoff) {
  std::pair<std::size_t, std::size_t> best{from, from};
  double best_sum = 0;
  double sum = 0;
  std::size_t first = 0;
  for (std::size_t index = from; index < trials.size(); ++index) {
    if (sum <= 0) first = index;
    sum = std::max(0.0, sum) + (trials[index].is_bad ? 1 : 0) - cutoff;
    if (sum <= best_sum) continue;
    best_sum = sum;
    best = {first, index};
  }
  return best;
}

}  // namespace

std::optional<surge> test_surge(std::span<const trial> trials, std::size_t first,
                                std::size_t last) {
  bad_part inside;
  bad_part outside;
  bad_part weight_inside;
  bad_part weight_outside;
  for (std::size_t index = 0; index < trials.size(); ++index) {
    const bool is_inside = index >= first && index <= last;
    (is_inside ? inside : outside).add(trials[index].is_bad, 1);
    (is_inside ? weight_inside : weight_outside).add(trials[index].is_bad, trials[index].weight);
  }
  const bad_part whole{inside.bad + outside.bad, inside.all + outside.all};
  const double surprise =
      inside.log_likelihood() + outside.log_likelihood() - whole.log_likelihood();
  if (inside.bad * outside.all <= outside.bad * inside.all) return std::nullopt;
  const double against = weight_outside.bad * weight_inside.good();
  return surge{.first = first,
               .last = last,
               .surprise = surprise - min_surprise - std::log(whole.all),
               .count = static_cast<std::size_t>(inside.bad),
               .ratio = weight_inside.bad / weight_inside.all,
               .odds_ratio = against > 0 ? weight_inside.bad * weight_outside.good() / against
                                         : std::numeric_limits<double>::infinity()};
}

// The most surprising part is the best one for a cutoff between the ratios inside and outside of it.
std::vector<surge> find_surges(std::span<const trial> trials, std::size_t from) {
  const auto bad = static_cast<double>(std::ranges::count(trials, true, &trial::is_bad));
  const double good = static_cast<double>(trials.size()) - bad;
  std::vector<surge> out;
  if (bad == 0 || good == 0) return out;
  // Its odds double from half of those of the whole sequence.
  const double first_odds = std::min(bad / good / 2, 1.0);
  for (int step = 0; std::ldexp(first_odds, step) <= max_cutoff_odds; ++step) {
    const double odds = std::ldexp(first_odds, step);
    const auto [first, last] = best_part(trials, from, odds / (1 + odds));
    if (!out.empty() && out.back().first == first && out.back().last == last) continue;
    if (const std::optional<surge> found = test_surge(trials, first, last)) out.push_back(*found);
  }
  return out;
}

}  // namespace troupe::tracing
