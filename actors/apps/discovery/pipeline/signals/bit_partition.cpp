#include "actors/apps/discovery/pipeline/signals/bit_partition.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>
#include <map>
#include <numbers>
#include <numeric>

namespace troupe::signals {
namespace {

constexpr std::uint32_t max_length = 32;
constexpr double unreachable = std::numeric_limits<double>::infinity();

// All costs are in bits. They were chosen on the cars that docs/guides/signals.md names for development.
constexpr double data_weight = 0.5;   // Steps are less independent than the model takes them to be.
constexpr double rest_prior = 0.5;    // the pseudo-count of the step zero
constexpr double change_prior = 0.5;  // that of all other steps together
constexpr double bend_cost = 4;       // of describing the changes of the steps instead
constexpr double code_cost = 3;       // of describing a byte as a code instead
constexpr double wrap_margin = 4;     // what one more bit may cost by chance

// The shape of a number.
constexpr double byte_cost = 1;
constexpr double word_cost = 3;
constexpr double flag_cost = 3;
constexpr double pair_cost = 3;
constexpr double nibble_cost = 4;
constexpr double odd_cost = 6;  // any other shape, to which the next four may be added
constexpr double long_cost = 8;
constexpr double unaligned_low_cost = 1.5;
constexpr double unaligned_high_cost = 1;
constexpr double crossing_cost = 2;

// Each bit of a number that never changes: above, between and below those that do.
constexpr double leading_zero_cost = 0.1;
constexpr double leading_one_cost = 0.5;
constexpr double gap_cost = 0.5;
constexpr double trailing_cost = 1;

/// Returns log2 of the gamma function, by Stirling's series. `std::lgamma` writes a global variable.
double log_gamma(double x) {
  const double n = x + 2;
  return ((n - 0.5) * std::log(n) - n + std::log(2 * std::numbers::pi) / 2 + 1 / (12 * n) -
          std::log(x * (x + 1))) /
         std::numbers::ln2;
}

/// How often steps have each sign and number of digits. The first entry counts the steps of zero.
using step_counts = std::array<std::uint32_t, std::size_t{2} * (max_length + 1)>;

/// The cost of the classes of steps with probabilities that are learned on the way (a Dirichlet prior).
double classes_cost(const step_counts& counts, std::uint32_t length) {
  const double total = std::accumulate(counts.begin(), counts.end(), 0.0);
  if (total == 0) return 0;
  double cost = log_gamma(total + rest_prior + change_prior) - log_gamma(rest_prior + change_prior);
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const double prior = i == 0 ? rest_prior : change_prior / (2.0 * length - 1);
    if (counts.at(i) > 0) cost -= log_gamma(counts.at(i) + prior) - log_gamma(prior);
  }
  return cost;
}

/// Describes the class of each step, and its lower digits plainly. A signal rests at times, so the classes
/// may depend on the step before. Steps wrap around, which suits counters and signed numbers alike.
double steps_cost(std::span<const std::uint32_t> steps, std::uint32_t length) {
  std::array<step_counts, 4> by_last_step{};
  std::size_t context = 0;
  std::size_t digits = 0;
  for (const std::uint32_t step : steps) {
    const std::int64_t value = sign_extended(step, length);
    const auto width =
        static_cast<std::size_t>(std::bit_width(static_cast<std::uint64_t>(std::abs(value))));
    ++by_last_step[context][2 * width + (value < 0 ? 1U : 0U)];
    digits += std::max<std::size_t>(width, 1) - 1;
    context = std::min<std::size_t>((width + 2) / 3, 3);
  }
  step_counts all{};
  double apart = 0;
  for (const step_counts& counts : by_last_step) {
    std::ranges::transform(all, counts, all.begin(), std::plus{});
    apart += classes_cost(counts, length);
  }
  return static_cast<double>(digits) + std::min(apart, classes_cost(all, length));
}

/// Describes each value of a byte by what has followed the value before it. This suits a code for a state,
/// whose few values are far apart.
double successors_cost(const bit_history& history, std::uint32_t byte) {
  std::array<std::uint32_t, 256> visits{};
  std::map<std::pair<std::uint8_t, std::uint8_t>, std::uint32_t> transitions;
  double cost = 0;
  for (const std::uint32_t index : history.steps) {
    const std::uint8_t before = history.messages[index - 1][byte];
    const std::uint8_t after = history.messages[index][byte];
    const double prior = after == before ? rest_prior : change_prior / 255;
    cost -= std::log2((transitions[{before, after}]++ + prior) /
                      (visits.at(before)++ + rest_prior + change_prior));
  }
  return cost;
}

double shape_cost(std::uint32_t low, std::uint32_t length) {
  if (length == 1) return flag_cost;
  if (low % 8 == 0 && length == 8) return byte_cost;
  if (low % 8 == 0 && length == 16) return word_cost;
  if (low % 2 == 0 && length == 2) return pair_cost;
  if (low % 4 == 0 && length == 4) return nibble_cost;
  return odd_cost + (length > 16 ? long_cost : 0) + (low % 8 != 0 ? unaligned_low_cost : 0) +
         ((low + length) % 8 != 0 ? unaligned_high_cost : 0) +
         (length <= 8 && low % 8 + length > 8 ? crossing_cost : 0);
}

/// The search in one byte order. A rank counts bits from the least significant one of the whole message.
class partition_search {
 public:
  partition_search(const bit_history& history, const bit_set& taken, byte_order order)
      : history_(history), taken_(taken), order_(order), data_costs_(history.size_bits) {
    for (std::uint32_t low = 0; low < history.size_bits; ++low)
      if (varies(low)) measure_from(low);
    best_.resize(history.size_bits + 1);
    best_[0].cost = 0;
    for (std::uint32_t low = 0; low < history.size_bits; ++low) extend_from(low);
  }

  [[nodiscard]] double cost() const { return best_.back().cost; }

  [[nodiscard]] std::vector<bit_range> ranges() const {
    std::vector<bit_range> found;
    for (std::uint32_t end = history_.size_bits; end > 0; end -= std::max(1U, best_[end].length))
      if (best_[end].length > 0)
        found.push_back(range_of(end - best_[end].length, best_[end].length));
    return found;
  }

 private:
  /// The cheapest division of the bits below some rank.
  struct division {
    double cost = unreachable;
    std::uint32_t length = 0;  // of its last number; 0 if its last bit belongs to none
  };

  [[nodiscard]] bit_range range_of(std::uint32_t low, std::uint32_t length) const {
    return {order_ == byte_order::big ? history_.size_bits - low - length : low, length, order_};
  }

  [[nodiscard]] std::uint32_t number_of(std::uint32_t rank) const {
    return bit_number(range_of(rank, 1).first, order_);
  }

  [[nodiscard]] bool varies(std::uint32_t rank) const {
    return history_.varying[number_of(rank)] && !taken_[number_of(rank)];
  }

  [[nodiscard]] std::uint32_t room_above(std::uint32_t low) const {
    std::uint32_t length = 0;
    while (length < max_length && low + length < history_.size_bits &&
           !taken_[number_of(low + length)])
      ++length;
    return length;
  }

  /// A ramp has large steps that are nearly equal, so the changes of the steps are tried as well.
  void measure_from(std::uint32_t low) {
    const bit_range window = range_of(low, room_above(low));
    const auto value = [&](std::uint32_t index) {
      return static_cast<std::uint32_t>(read_bits(history_.messages[index], window));
    };
    std::vector<std::uint32_t> steps;
    std::vector<std::uint32_t> bends;
    for (const std::uint32_t index : history_.steps) {
      const std::uint32_t before = value(index - 1);
      const std::uint32_t step = value(index) - before;
      steps.push_back(step);
      bends.push_back(index < 2 ? step : step - (before - value(index - 2)));
    }
    for (std::uint32_t length = 1; length <= window.length; ++length)
      if (varies(low + length - 1) || varies(low + length - 2))
        data_costs_[low][length - 1] =
            data_weight *
            std::min(steps_cost(steps, length), steps_cost(bends, length) + bend_cost);
  }

  /// The more often a bit flips, the less likely it is that a lower bit of its number never does.
  [[nodiscard]] double trailing_cost_below(std::uint32_t rank) const {
    return trailing_cost * (history_.flips[number_of(rank)] < 32 ? 1 : 3);
  }

  void offer(std::uint32_t end, division candidate) {
    if (candidate.cost < best_[end].cost) best_[end] = candidate;
  }

  void offer_code(std::uint32_t low) {
    const bit_range byte = range_of(low, 8);
    if ((bits_of(byte) & history_.varying).count() < 2) return;
    const double content = code_cost + data_weight * successors_cost(history_, byte.first_byte());
    offer(low + 8, {best_[low].cost + content + byte_cost, 8});
  }

  void extend_from(std::uint32_t low) {
    if (!varies(low)) offer(low + 1, {best_[low].cost, 0});
    const std::uint32_t end = low + room_above(low);
    if (low % 8 == 0 && end >= low + 8) offer_code(low);
    std::uint32_t core = low;
    while (core < end && !varies(core)) ++core;
    double content = 0;
    std::uint32_t gaps = 0;
    for (std::uint32_t top = core; top < end; ++top) {
      if (varies(top)) {
        content = data_costs_[core][top - core] + trailing_cost_below(core) * (core - low) +
                  gap_cost * gaps;
      } else {
        // A number that wraps around, as counters and signed ones do, has no constant bit above it.
        if (varies(top - 1))
          content += std::max(
              0.0, data_costs_[core][top - core] - data_costs_[core][top - core - 1] - wrap_margin);
        ++gaps;
        content += history_.ones[number_of(top)] ? leading_one_cost : leading_zero_cost;
      }
      const std::uint32_t length = top + 1 - low;
      offer(top + 1, {best_[low].cost + content + shape_cost(low, length), length});
    }
  }

  const bit_history& history_;
  const bit_set& taken_;
  byte_order order_;
  std::vector<std::array<double, max_length>> data_costs_;  // by lowest rank and length - 1
  std::vector<division> best_;                              // by the rank at which it ends
};

}  // namespace

std::vector<bit_range> partition_bits(const bit_history& history, const bit_set& taken) {
  const partition_search big(history, taken, byte_order::big);
  const partition_search little(history, taken, byte_order::little);
  return little.cost() < big.cost() - 1e-6 ? little.ranges() : big.ranges();
}

}  // namespace troupe::signals
