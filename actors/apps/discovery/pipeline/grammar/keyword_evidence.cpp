#include "actors/apps/discovery/pipeline/grammar/keyword_evidence.hpp"

#include <algorithm>
#include <bitset>
#include <utility>

#include <troupe/rng.hpp>
#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"

namespace troupe::grammar {

namespace {

constexpr std::uint32_t max_keyword_offsets = 40;
constexpr std::size_t max_groups = 80;

/// Compresses an entropy so that the little of it which a rare type has still shows.
float entropy_feature(double bits) {
  return std::min(1.0F, std::sqrt(fraction(std::max(bits, 0.0), 5)));
}

/// Sets apart the shortest messages of each group. That tells a request from its answer where the
/// direction is unknown.
partition by_being_shortest(std::span<const scope> bodies, const partition& groups) {
  std::vector<std::uint32_t> min_sizes(groups.group_count(), UINT32_MAX);
  for (std::size_t i = 0; i < bodies.size(); ++i)
    min_sizes[groups.group_of[i]] = std::min(min_sizes[groups.group_of[i]], bodies[i].size());
  return partition_by(bodies, [&, index = std::size_t{0}](const scope& body) mutable {
    return body.size() == min_sizes[groups.group_of[index++]];
  });
}

double count_pairs(const partition& groups) {
  double pairs = 0;
  for (const double size : groups.group_sizes) pairs += size * (size - 1);
  return pairs;
}

float fixed_by_flow(const partition& values, const partition& flows) {
  const auto count = static_cast<double>(values.group_of.size());
  const auto anywhere = fraction(count_pairs(values), count * (count - 1));
  const auto within = fraction(count_pairs(intersect(values, flows)), count_pairs(flows));
  return std::max(0.0F, fraction(within - anywhere, 1 - anywhere));
}

/// Returns the fraction of the neighbouring bodies of one flow that have different values.
float changes_in_flow(const partition& values, std::span<const scope> bodies,
                      const sample_list& samples) {
  int steps = 0;
  int changes = 0;
  for (std::size_t i = 1; i < bodies.size(); ++i) {
    if (samples[bodies[i].sample_index].flow != samples[bodies[i - 1].sample_index].flow) continue;
    ++steps;
    changes += values.group_of[i] != values.group_of[i - 1] ? 1 : 0;
  }
  return fraction(changes, steps);
}

/// Returns the largest fraction of the bodies, of at least four sizes, in which the byte is a length.
float gives_size(std::span<const scope> bodies, std::uint32_t offset) {
  std::array<std::bitset<256>, 256> values{};  // by the difference to the size
  std::array<int, 256> distinct{};
  std::array<int, 256> counts{};
  int best = 0;
  for (const auto& body : bodies) {
    if (offset >= body.size()) continue;
    const auto difference = (body.size() - body.bytes[offset]) % 256;
    ++counts[difference];
    if (!values[difference][body.bytes[offset]]) ++distinct[difference];
    values[difference].set(body.bytes[offset]);
    if (distinct[difference] >= 4) best = std::max(best, counts[difference]);
  }
  return fraction(best, bodies.size());
}

/// Two messages, compared once for all candidates.
class compared_pair {
 public:
  compared_pair(const scope& left, const scope& right, const sample_list& samples)
      : size_(std::min({left.size(), right.size(), max_bytes})) {
    const auto& first = samples[left.sample_index];
    const auto& second = samples[right.sample_index];
    whole_ = {.same_size = indicator(left.size() == right.size()),
              .size_ratio = fraction(std::min(left.size(), right.size()),
                                     std::max(left.size(), right.size())),
              .same_flow = indicator(first.flow == second.flow),
              .same_direction = indicator(first.dir == second.dir)};
    int same_bytes = 0;
    int same_classes = 0;
    for (std::uint32_t i = 0; i < size_; ++i) {
      same_bytes += left.bytes[i] == right.bytes[i] ? 1 : 0;
      same_classes += byte_class_of(left.bytes[i]) == byte_class_of(right.bytes[i]) ? 1 : 0;
      same_bytes_[i + 1] = static_cast<std::uint8_t>(same_bytes);
      same_classes_[i + 1] = static_cast<std::uint8_t>(same_classes);
    }
  }

  void add_to(likeness& sum, std::uint32_t offset) const {
    const auto before = std::min(offset, size_);
    const auto behind = std::min(offset + 1, size_);
    sum.pairs += 1;
    sum.same_size += whole_.same_size;
    sum.size_ratio += whole_.size_ratio;
    sum.same_flow += whole_.same_flow;
    sum.same_direction += whole_.same_direction;
    sum.same_bytes_before += fractions[before][same_bytes_[before]];
    const auto& of_rest = fractions[size_ - behind];
    sum.same_bytes_behind += of_rest[std::size_t{same_bytes_[size_]} - same_bytes_[behind]];
    sum.same_classes_behind += of_rest[std::size_t{same_classes_[size_]} - same_classes_[behind]];
  }

 private:
  static constexpr std::uint32_t max_bytes = 56;
  // `fractions[whole][part]` saves a division, of which each round needs some ten thousand.
  static constexpr auto fractions = [] {
    std::array<std::array<float, max_bytes + 1>, max_bytes + 1> table{};
    for (std::size_t whole = 0; whole <= max_bytes; ++whole)
      for (std::size_t part = 0; part <= whole; ++part) table[whole][part] = fraction(part, whole);
    return table;
  }();

  std::uint32_t size_;
  likeness whole_;
  std::array<std::uint8_t, max_bytes + 1> same_bytes_{};  // before each offset
  std::array<std::uint8_t, max_bytes + 1> same_classes_{};
};

void take_mean(likeness& sum, std::size_t all_pairs) {
  for (auto* value : {&sum.same_size, &sum.size_ratio, &sum.same_flow, &sum.same_direction,
                      &sum.same_bytes_before, &sum.same_bytes_behind, &sum.same_classes_behind})
    *value = fraction(*value, sum.pairs);
  sum.pairs = std::sqrt(fraction(sum.pairs, all_pairs));
}

/// What the comparison of pairs needs of a candidate.
struct eligible_candidate {
  std::span<const std::uint32_t> group_of;
  std::uint32_t offset;
  std::span<likeness, 2> sums;
};

std::vector<eligible_candidate> eligible_candidates(keyword_round& round) {
  std::vector<eligible_candidate> eligible;
  for (std::size_t i = 0; i < round.candidates.size(); ++i) {
    const auto& [key, split, gain] = round.candidates[i];
    if (split.group_count() > 0)
      eligible.push_back({split.group_of, key.offset, round.evidence[i].pairs});
  }
  return eligible;
}

/// Returns the index of the first candidate with these groups, or the number of candidates.
std::size_t index_of_groups(std::span<const keyword_candidate> candidates,
                            const partition& groups) {
  const auto found = std::ranges::find_if(candidates, [&](const keyword_candidate& candidate) {
    return candidate.groups.group_of == groups.group_of;
  });
  return static_cast<std::size_t>(found - candidates.begin());
}

}  // namespace

keyword_rounds::keyword_rounds(const sample_list& samples, const message_frame& frame,
                               std::size_t max_messages)
    : samples_(samples),
      frame_(frame),
      bodies_(subsample_runs(frame.bodies, max_messages)),
      layout_(bodies_),
      sizes_(partition_by(bodies_, [](const scope& body) { return body.size() % 4096; })),
      directions_(
          partition_by(bodies_, [&](const scope& body) { return samples[body.sample_index].dir; })),
      flows_(partition_by(
          bodies_, [&](const scope& body) { return samples[body.sample_index].flow % 4096; })) {
  for (const auto& body : bodies_) first_.messages.push_back(samples[body.sample_index].message);
  first_.groups = partition_by(bodies_, [](const scope&) { return 0; });
  const auto tree = find_ber_tree(bodies_);
  for (std::uint32_t offset = 0;
       offset < max_keyword_offsets && frame.columns[offset].present > 0.5F; ++offset)
    add_byte(offset, tree ? std::optional(tree->begin) : std::nullopt);
  first_.candidates.push_back({{keyword::source::direction, 0, 1}, directions_});
  first_.evidence.emplace_back().source[1] = 1;
  first_.candidates.push_back({{keyword::source::length, 0, 1}, {}});
  first_.evidence.emplace_back().source[2] = 1;
  for (auto& evidence : first_.evidence) evidence.protocol = frame.features;
}

void keyword_rounds::add_byte(std::uint32_t offset, std::optional<std::uint32_t> tree_begin) {
  const auto varying_before = std::ranges::count_if(first_.evidence, [](const auto& earlier) {
    return earlier.own.is_constant + earlier.is_in_frame == 0;
  });
  auto& out = first_.evidence.emplace_back();
  out.own = frame_.columns[offset];
  out.source[0] = 1;
  out.near_start = {nearness(offset, 2), nearness(offset, 16), nearness(varying_before, 2)};
  const auto few = subsample(bodies_, 12);
  for (const auto& body : few) {
    if (offset >= body.size()) continue;
    out.increments += fraction(increments(samples_, body.sample_index, offset, false), few.size());
    if (tree_begin && offset >= *tree_begin)
      out.is_ber_tag +=
          fraction(is_ber_tag(body.bytes.subspan(*tree_begin), offset - *tree_begin), few.size());
  }
  auto values = partition_by(bodies_, [&](const scope& body) {
    const auto message = samples_[body.sample_index].bytes;
    return offset < message.size() ? message[offset] : 256;
  });
  if (values.group_count() > 1) out.fixed_by_flow = fixed_by_flow(values, flows_);
  if (values.group_count() >= 4) out.gives_size = gives_size(bodies_, offset);
  out.log_flows = log_scale(flows_.group_count() - 1, 6);
  const bool is_length = std::ranges::any_of(frame_.lengths, [&](const auto& length) {
    return length.sizes > 2 && offset - length.offset < length.width;
  });
  out.is_in_frame = indicator(frame_.explains(offset) || is_length ||
                              (tree_begin && offset >= *tree_begin && out.is_ber_tag < 0.5F));
  out.changes_in_flow = changes_in_flow(values, bodies_, samples_);
  first_.candidates.push_back({{keyword::source::bytes, offset, 1}, std::move(values)});
}

void keyword_rounds::describe_split(keyword_evidence& out, const partition& groups,
                                    const partition& split,
                                    std::array<double, 2> groups_beside) const {
  const auto beside_size = intersect(split, sizes_).entropy();
  const auto [groups_beside_size, groups_beside_direction] = groups_beside;
  out.is_eligible = 1;
  out.log_groups = {log_scale(groups.group_count() - 1, 6), log_scale(split.group_count() - 1, 6)};
  out.size_entropy = {entropy_feature(groups_beside_size - groups.entropy()),
                      entropy_feature(beside_size - split.entropy())};
  out.single_messages =
      std::sqrt(fraction(std::ranges::count(split.group_sizes, 1U), bodies_.size()));
  out.added_entropy = entropy_feature(split.entropy() - groups.entropy());
  out.entropy_beside_size = entropy_feature(beside_size - groups_beside_size);
  out.entropy_beside_direction =
      entropy_feature(intersect(split, directions_).entropy() - groups_beside_direction);
  for (std::size_t i = 0; i < bodies_.size(); ++i) {
    const auto group_size = groups.group_sizes[groups.group_of[i]];
    if (split.group_sizes[split.group_of[i]] == group_size) continue;
    out.split_messages += fraction(1, bodies_.size());
    out.split_groups += fraction(1, group_size * groups.group_count());
  }
}

void keyword_rounds::compare_pairs(keyword_round& round) const {
  std::vector<std::vector<std::size_t>> members(round.groups.group_count());
  for (std::size_t i = 0; i < bodies_.size(); ++i) members[round.groups.group_of[i]].push_back(i);
  const auto eligible = eligible_candidates(round);
  if (eligible.empty()) return;
  rng random(bodies_.size());
  const auto pair_count = std::min<std::size_t>(4 * bodies_.size(), 256);
  for (std::size_t pair = 0; pair < pair_count; ++pair) {
    const auto left = pair * bodies_.size() / pair_count;
    const auto& group = members[round.groups.group_of[left]];
    const auto right = group[random.below(group.size())];
    if (left == right) continue;
    const compared_pair compared(bodies_[left], bodies_[right], samples_);
    for (const auto& [group_of, offset, sums] : eligible)
      compared.add_to(sums[group_of[left] == group_of[right] ? 1 : 0], offset);
  }
  for (auto& evidence : round.evidence)
    for (auto& sum : evidence.pairs) take_mean(sum, pair_count);
}

keyword_round keyword_rounds::prepare(std::span<const keyword> chosen,
                                      const partition& groups) const {
  auto round = first_;
  if (!chosen.empty()) round.groups = groups;
  round.candidates.back().groups = chosen.empty() || directions_.group_count() > 1
                                       ? round.groups
                                       : by_being_shortest(bodies_, round.groups);
  const auto costs = layout_.costs(round.groups);
  const std::array groups_beside{intersect(round.groups, sizes_).entropy(),
                                 intersect(round.groups, directions_).entropy()};
  double max_gain = 0;
  std::vector<std::vector<double>> split_costs(round.candidates.size());
  for (std::size_t i = 0; i < round.candidates.size(); ++i) {
    auto& candidate = round.candidates[i];
    auto& out = round.evidence[i];
    out.round.at(chosen.size()) = 1;
    out.is_chosen = indicator(std::ranges::count(chosen, candidate.key) > 0);
    const auto values = std::exchange(candidate.groups, {});
    if (out.is_in_frame > 0 || values.group_count() < 2) continue;
    auto split = intersect(round.groups, values);
    if (split.group_count() == round.groups.group_count() || split.group_count() > max_groups)
      continue;
    describe_split(out, round.groups, split, groups_beside);
    out.implies_groups = fraction(values.entropy(), split.entropy());
    const auto first_alike = index_of_groups(std::span(round.candidates).first(i), split);
    out.repeats_earlier_byte = indicator(first_alike < i);
    if (first_alike == i) split_costs[i] = layout_.costs(split);
    candidate.gain =
        layout_.gain(costs, split_costs[first_alike],
                     out.source[0] > 0 ? std::optional(candidate.key.offset) : std::nullopt);
    candidate.groups = std::move(split);
    max_gain = std::max(max_gain, candidate.gain);
  }
  for (std::size_t i = 0; i < round.candidates.size(); ++i) {
    round.evidence[i].gain = std::sqrt(static_cast<float>(round.candidates[i].gain));
    round.evidence[i].relative_gain = fraction(round.candidates[i].gain, max_gain);
  }
  compare_pairs(round);
  return round;
}

}  // namespace troupe::grammar
