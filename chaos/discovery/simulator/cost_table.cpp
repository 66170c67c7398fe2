#include "chaos/discovery/simulator/cost_table.hpp"

#include <algorithm>
#include <cmath>
#include <sstream>

#include "chaos/discovery/simulator/built_in_costs.hpp"

namespace troupe::chaos {

namespace {

template <class Value, std::size_t N>
bool read_name(const std::string& word, const std::array<Value, N>& all, Value& into) {
  const auto found =
      std::ranges::find_if(all, [&](Value candidate) { return to_string(candidate) == word; });
  if (found == all.end()) return false;
  into = *found;
  return true;
}

constexpr std::array modes{quality_mode::fast, quality_mode::balanced, quality_mode::accurate};

bool read_row(std::istream& words, cost_table::row& into) {
  std::string stage;
  std::string mode;
  if (!(words >> stage >> mode >> into.messages)) return false;
  if (!read_name(stage, all_stages, into.stage) || !read_name(mode, modes, into.mode)) return false;
  duration::rep previous = 0;
  for (auto& cost : into.costs) {
    duration::rep value = 0;
    if (!(words >> value) || value < previous) return false;
    previous = value;
    cost = duration{value};
  }
  return into.messages > 0;
}

auto key_of(const cost_table::row& row) { return std::tuple(row.stage, row.mode, row.messages); }

double interpolate_cost(const cost_table::row& row, double quantile) {
  const auto& q = cost_table::quantiles;
  std::size_t i = 1;
  while (i + 1 < q.size() && quantile > q[i]) ++i;
  const auto low = static_cast<double>(row.costs[i - 1].count());
  const auto high = static_cast<double>(row.costs[i].count());
  return low + (high - low) * (quantile - q[i - 1]) / (q[i] - q[i - 1]);
}

}  // namespace

const cost_table& cost_table::built_in() {
  static const cost_table table = [] {
    auto parsed = cost_table::read(built_in_costs, "built-in costs");
    return *std::move(parsed);
  }();
  return table;
}

result<cost_table> cost_table::read(const std::string& text, const std::string& name) {
  std::vector<row> rows;
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.empty() || line.front() == '#') continue;
    std::istringstream words(line);
    row parsed_row;
    if (!read_row(words, parsed_row)) {
      return error{errc::bad_config, name + ":" + std::to_string(number) +
                                         ": not a row of costs: stage, mode, messages, then " +
                                         std::to_string(quantiles.size()) +
                                         " ascending times in nanoseconds"};
    }
    rows.push_back(parsed_row);
  }
  std::ranges::sort(rows, {}, key_of);
  for (const auto stage : all_stages) {
    for (const auto mode : modes) {
      const bool is_present = std::ranges::any_of(rows, [&](const row& measured) {
        return measured.stage == stage && measured.mode == mode;
      });
      if (is_present) continue;
      return error{errc::bad_config, name + ": no costs for stage " +
                                         std::string(to_string(stage)) + " in mode " +
                                         std::string(to_string(mode))};
    }
  }
  return cost_table(std::move(rows));
}

duration cost_table::sample(stage_id stage, quality_mode mode, std::size_t messages,
                            seeded_rng& rng) const {
  const auto quantile = rng.uniform();
  const row* below = nullptr;
  const row* above = nullptr;
  const auto rows = std::ranges::equal_range(
      rows_, std::pair(stage, mode), {},
      [](const row& measured) { return std::pair(measured.stage, measured.mode); });
  for (const auto& measured : rows) {
    if (measured.messages <= messages) below = &measured;
    if (measured.messages >= messages && above == nullptr) above = &measured;
  }
  const auto size = static_cast<double>(messages);
  double cost = 0;
  if (below != nullptr && above != nullptr && above != below) {
    const auto low = static_cast<double>(below->messages);
    const auto high = static_cast<double>(above->messages);
    const auto weight = (size - low) / (high - low);
    cost = interpolate_cost(*below, quantile) * (1 - weight) +
           interpolate_cost(*above, quantile) * weight;
  } else {
    const auto& nearest = below != nullptr ? *below : *above;
    cost = interpolate_cost(nearest, quantile) * std::max(size, 1.0) /
           static_cast<double>(nearest.messages);
    // A smaller input costs no less, because a part of the cost is fixed.
    if (below == nullptr) cost = interpolate_cost(nearest, quantile);
  }
  return duration{static_cast<duration::rep>(cost)};
}

}  // namespace troupe::chaos
