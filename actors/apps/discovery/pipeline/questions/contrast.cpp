#include "actors/apps/discovery/pipeline/questions/contrast.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <map>
#include <set>
#include <utility>

namespace troupe::questions {

namespace {

using scale = value_trace::scale;

/// The most evidence that a trace gets whose reference has a new value in every second message.
constexpr double noise_bits = -2;

/// A trace within one state. With a mask, it has only those bits of a byte.
struct state_values {
  std::vector<value_trace::sample> samples;
  std::map<double, std::size_t> visits;                     // by value, how often it is entered
  std::map<std::size_t, std::pair<double, double>> ranges;  // by recording
  unsigned moving_bits = 0;
  double changes = 0;

  void add(const value_trace::sample& next, scale kind) {
    if (samples.empty() || samples.back().value != next.value) {
      ++visits[next.value];
      ++changes;
    }
    samples.push_back(next);
    auto& [low, high] = ranges.try_emplace(next.recording, next.value, next.value).first->second;
    low = std::min(low, next.value);
    high = std::max(high, next.value);
    if (kind == scale::byte)
      moving_bits |= static_cast<unsigned>(next.value) ^ static_cast<unsigned>(samples[0].value);
  }

  [[nodiscard]] state_values masked(unsigned mask) const {
    state_values out;
    for (value_trace::sample next : samples) {
      next.value = static_cast<unsigned>(next.value) & mask;
      out.add(next, scale::byte);
    }
    return out;
  }

  [[nodiscard]] double low() const { return visits.begin()->first; }
  [[nodiscard]] double high() const { return visits.rbegin()->first; }
  [[nodiscard]] double width() const { return high() - low(); }
  [[nodiscard]] double size() const { return static_cast<double>(samples.size()); }

  /// Returns the widest gap between the ranges of two recordings.
  [[nodiscard]] double disagreement() const {
    double gap = 0;
    for (const auto& [recording, range] : ranges)
      for (const auto& other : ranges) gap = std::max(gap, range.first - other.second.second);
    return gap;
  }
};

/// Returns how far the values of a state reach beyond those of the reference.
double reach_of(const state_values& state, const state_values& reference) {
  return std::max({0.0, state.high() - reference.high(), reference.low() - state.low()});
}

/// It is negative if the ranges overlap.
double gap_between(const state_values& left, const state_values& right) {
  return std::max(left.low() - right.high(), right.low() - left.high());
}

/// Counts the values that the reference has once and leaves for good, as noise, drift and counters do.
double passing_values(const state_values& reference, const state_values& state) {
  const auto count = std::ranges::count_if(reference.visits, [&](const auto& entry) {
    return entry.second == 1 && !state.visits.contains(entry.first);
  });
  return std::max(0.0, static_cast<double>(count) - 1);
}

/// Returns what it adds that a value stands still in `count` messages of both states. Among the many
/// classes that bytes can select, some do so by chance.
double steady_bits(const value_trace& trace, double count) {
  constexpr double bits_per_doubling = 1.5;
  constexpr double max_bits = 6;  // A slow sensor stands still for as long as one likes.
  constexpr double selected_weight = 0.25;
  return std::min(bits_per_doubling * std::log2(count), max_bits) *
         (trace.is_selected ? selected_weight : 1);
}

/// Sets the evidence of a state whose values are all new.
void weigh_difference(contrast& found, const value_trace& trace, const state_values& reference,
                      const state_values& state, double chance) {
  const bool stands_still = state.visits.size() == 1;
  // However many messages agree, the value may have changed in the pause between the recordings.
  found.bits = -std::log2(std::max(chance, 1.0 / 128)) + (stands_still ? 1 : 0);
  found.is_steady = stands_still && reference.visits.size() == 1;
  if (found.is_steady) found.bits += steady_bits(trace, std::min(reference.size(), state.size()));
}

struct excursions {
  double chance = 0;  // of a new value, per message
  std::size_t new_values = 0;
  bool returns = false;  // to a value of the reference
};

/// Sets the kind and the evidence of a state that has new values only now and then.
void weigh_episodes(contrast& found, const state_values& reference, const state_values& state,
                    const excursions& seen) {
  const bool rests = reference.visits.size() == 1;
  found.kind =
      rests && found.news.size() > found.episodes ? change_kind::moves : change_kind::only_in;
  // Drift does not come back, and more than eight episodes are rather noise than a person.
  const double wait = state.size() / std::min(static_cast<double>(found.episodes), 8.0);
  const double variety = std::log2(std::min(8.0, static_cast<double>(seen.new_values)));
  found.bits = -std::log2(seen.chance * wait) + (seen.returns ? 2 : 0) + (rests ? variety / 2 : 0);
}

/// Returns the values of a state that the reference lacks, if all recordings of the two agree on that.
/// `rate` is how many new values the reference is taken to produce by itself, per message.
std::optional<contrast> weigh(const value_trace& trace, const state_values& reference,
                              const state_values& state, double rate) {
  contrast out;
  std::set<std::size_t> showing;
  std::set<double> new_values;
  bool was_new = false;
  bool returns = false;
  for (const value_trace::sample& next : state.samples) {
    const bool is_new = !reference.visits.contains(next.value);
    const bool begins = !std::exchange(was_new, is_new);
    returns |= !begins && !is_new;
    if (!is_new) continue;
    if (showing.insert(next.recording).second || begins) ++out.episodes;
    out.news.push_back(next.bytes);
    new_values.insert(next.value);
  }
  const double tolerance = trace.kind == scale::name ? 0 : reach_of(state, reference) / 2;
  if (showing.size() < state.ranges.size() ||
      std::max(state.disagreement(), reference.disagreement()) > tolerance)
    return std::nullopt;
  const double chance = std::max(rate, trace.min_rate);
  if (out.news.size() == state.samples.size())
    weigh_difference(out, trace, reference, state, chance);
  else
    weigh_episodes(out, reference, state, {chance, new_values.size(), returns});
  if (rate > 0.5) out.bits = std::min(out.bits, 0.0) + noise_bits;
  return out;
}

/// Returns what a small step costs. It is what drift and the carry of a counter look like.
double step_cost(const value_trace& trace, const state_values& reference,
                 const state_values& state) {
  if (trace.kind == scale::name) return 0;
  const double reach = reach_of(state, reference);
  if (reference.width() > 0)
    return reach > 0 && reach <= std::max(1.0, reference.width() / 2) ? 2 : 0;
  if (const double gap = gap_between(state, reference); gap > 0 && gap <= state.width()) return 2;
  if (reach > 3) return 0;
  // Flags and codes have few bits set.
  const auto rest = static_cast<std::uint16_t>(std::min(std::abs(reference.low()), 65535.0));
  return (trace.may_carry ? 1.5 : 0) + (std::popcount(rest) <= 2 ? 0.5 : 2);
}

/// Whether the new values lie within a quarter of the old ones, or are the carry of a moving byte.
bool is_within_drift(const value_trace& trace, const state_values& reference,
                     const state_values& state) {
  const double magnitude = std::max(std::abs(reference.low()), std::abs(reference.high()));
  return reach_of(state, reference) <= std::max(magnitude / 4, trace.may_carry ? 1.0 : 0.0);
}

std::optional<contrast> weigh_values(const value_trace& trace, const state_values& reference,
                                     const state_values& state) {
  const double own =
      passing_values(reference, state) + std::log2(static_cast<double>(reference.visits.size()));
  auto found = weigh(trace, reference, state, (own + trace.rate_elsewhere) / reference.size());
  if (!found) return found;
  found->bits -= step_cost(trace, reference, state);
  found->may_drift = trace.kind != scale::name && is_within_drift(trace, reference, state);
  // Noise that lies far from other noise is no chance, unless it only rises, as a clock does.
  const double gap = gap_between(state, reference);
  const double widths = reference.width() + state.width();
  if (trace.kind != scale::name && gap > widths / 2 &&
      !std::ranges::is_sorted(reference.samples, {}, &value_trace::sample::value))
    found->bits +=
        std::min({2 * std::log2(1 + gap / widths), reference.changes - 2, state.size() - 1, 6.0});
  return found;
}

/// Returns the bits in which a state ever differs from a byte at rest.
std::uint8_t bits_between(const state_values& rest, const state_values& state) {
  return static_cast<std::uint8_t>(
      state.moving_bits | (static_cast<unsigned>(state.low()) ^ static_cast<unsigned>(rest.low())));
}

/// Weighs the bits of a byte that stand still in the reference, beside others that move there.
std::optional<contrast> weigh_bits(const value_trace& trace, const state_values& reference,
                                   const state_values& state) {
  const state_values rest = reference.masked(~reference.moving_bits);
  const state_values action = state.masked(~reference.moving_bits);
  const std::uint8_t changed = bits_between(rest, action);
  // The upper bits of a number that drifts are steady too, but never those below a bit that moves.
  const bool is_above = changed > reference.moving_bits;
  // A counter beside a flag runs through the same bits in both states.
  const bool counts = reference.moving_bits > 1 && reference.moving_bits == state.moving_bits;
  const bool is_near = !counts && changed <= 4 * reference.moving_bits + 3;
  if (is_above && (is_near || reference.disagreement() > 0)) return std::nullopt;
  const double passing = passing_values(reference, state);
  auto bits =
      weigh(trace, rest, action,
            ((is_above ? passing + 0.5 : passing / 4) + trace.rate_elsewhere) / reference.size());
  if (!bits) return bits;
  bits->mask = changed;
  bits->is_steady = bits->is_steady && (counts || !is_above);
  const bool counts_through = counts && reference.visits.size() > reference.moving_bits;
  bits->may_drift =
      is_above && (bits->is_steady ? !counts_through : is_within_drift(trace, rest, action));
  if (is_above) bits->bits -= step_cost(trace, reference, state);
  // During a few changes, some bit of noise stands still by chance.
  const double changes =
      reference.changes + (bits->kind == change_kind::differs ? state.changes : 0);
  bits->bits = std::min(bits->bits, changes - 10);
  return bits;
}

/// Weighs a byte as a whole, and by the bits that stand still in the reference. The better reading counts.
std::optional<contrast> weigh_byte(const value_trace& trace, const state_values& reference,
                                   const state_values& state) {
  auto whole = weigh_values(trace, reference, state);
  if (reference.moving_bits == 0) {
    if (whole) whole->mask = bits_between(reference, state);
    return whole;
  }
  auto bits = weigh_bits(trace, reference, state);
  return !bits || (whole && whole->bits > bits->bits) ? whole : bits;
}

std::optional<contrast> weigh_pair(const value_trace& trace, const state_values& reference,
                                   const state_values& state) {
  if (&reference == &state || reference.samples.empty() || state.samples.empty())
    return std::nullopt;
  auto found = trace.kind == scale::byte ? weigh_byte(trace, reference, state)
                                         : weigh_values(trace, reference, state);
  // Further recordings do not confirm noise, whose values are new in each of them.
  if (!found || found->bits <= noise_bits) return std::nullopt;
  if (found->kind == change_kind::differs && !found->is_steady && trace.kind != scale::name) {
    // In the pause, a value that moves by itself may have drifted twice as far as within the states.
    const double drift = 2 * (reference.width() + state.width());
    const double excess = std::max(gap_between(state, reference) / drift, 1.0);
    found->bits = std::min(found->bits, 1 + 2 * std::log2(excess));
    found->may_drift = true;
  }
  found->bits += 2 * static_cast<double>(state.ranges.size() + reference.ranges.size() - 2);
  return found->bits < -0.5 ? std::nullopt : found;
}

/// Whether a state comes back while the value only rises or only falls.
bool passes_through(const value_trace& trace, const experiment& recordings) {
  const auto state_of = [&](const auto& next) { return recordings.state_of[next.recording]; };
  return !std::ranges::is_sorted(trace.samples, {}, state_of) &&
         (std::ranges::is_sorted(trace.samples, std::less{}, &value_trace::sample::value) ||
          std::ranges::is_sorted(trace.samples, std::greater{}, &value_trace::sample::value));
}

/// A recording without a sample, as of a device that was silent, repeats no state.
std::size_t returns_of(const value_trace& trace, const experiment& recordings) {
  std::vector<bool> is_visited(recordings.state_count);
  std::size_t returns = 0;
  std::size_t previous = recordings.state_count;
  for (const value_trace::sample& next : trace.samples) {
    const std::size_t state = recordings.state_of[next.recording];
    if (state != previous && is_visited[state]) ++returns;
    is_visited[state] = true;
    previous = state;
  }
  return returns;
}

}  // namespace

std::optional<contrast> find_contrast(const value_trace& trace, const experiment& recordings) {
  if (passes_through(trace, recordings)) return std::nullopt;
  std::vector<state_values> states(recordings.state_count);
  for (const value_trace::sample& next : trace.samples)
    states[recordings.state_of[next.recording]].add(next, trace.kind);
  std::optional<contrast> best;
  std::map<std::pair<std::size_t, std::size_t>, double> odds;  // by pair of states
  for (std::size_t index = 0; index < states.size() * states.size(); ++index) {
    const std::size_t reference = index / states.size();
    const std::size_t state = index % states.size();
    auto found = weigh_pair(trace, states[reference], states[state]);
    if (!found) continue;
    found->reference = reference;
    found->state = state;
    double& bits = odds.try_emplace(std::minmax(reference, state), found->bits).first->second;
    bits = std::max(bits, found->bits);
    if (!best || found->bits > best->bits) best = std::move(found);
  }
  if (!best) return best;
  best->returns = returns_of(trace, recordings);
  best->bits = 0;
  for (const auto& [pair, bits] : odds)
    best->bits += 2 * bits / static_cast<double>(states.size() * (states.size() - 1));
  return best;
}

}  // namespace troupe::questions
