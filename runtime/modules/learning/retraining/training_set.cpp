#include "runtime/modules/learning/retraining/training_set.hpp"

#include <algorithm>
#include <numeric>

namespace troupe::retraining {
namespace {

/// The indices of each group, ascending, under the lowest of them. Equal examples count once.
using example_groups = std::map<std::size_t, std::vector<std::size_t>>;

example_groups groups_in(const std::vector<judged_example>& sorted) {
  std::vector<std::size_t> parents(sorted.size());
  std::iota(parents.begin(), parents.end(), 0);
  const auto root_of = [&](std::size_t index) {
    while (parents[index] != index) index = parents[index] = parents[parents[index]];
    return index;
  };
  std::map<std::string_view, std::size_t> first_holders;
  const auto connect = [&](std::size_t index, std::string_view tie) {
    const std::size_t own = root_of(index);
    const std::size_t other = root_of(first_holders.emplace(tie, index).first->second);
    parents[std::max(own, other)] = std::min(own, other);
  };
  for (std::size_t index = 0; index < sorted.size(); ++index) {
    connect(index, sorted[index].content.bytes);
    for (const std::string& tie : sorted[index].ties) connect(index, tie);
  }
  example_groups groups;
  for (std::size_t index = 0; index < sorted.size(); ++index) {
    if (index == 0 || sorted[index].id != sorted[index - 1].id)
      groups[root_of(index)].push_back(index);
  }
  return groups;
}

example_groups extract_held_out(example_groups& groups, const std::vector<judged_example>& sorted,
                                const example_ids& seen) {
  std::map<std::string_view, int> unmatched;  // groups of a label, less three for each held out
  for (const auto& group : groups) ++unmatched[sorted[group.first].content.label];
  const auto was_seen = [&](std::size_t index) { return seen.contains(sorted[index].id); };
  example_groups held_out;
  for (const auto& [first, members] : groups) {
    int& count = unmatched[sorted[first].content.label];
    if (count < 2 || std::ranges::any_of(members, was_seen)) continue;
    count -= 3;
    held_out.emplace(first, members);
  }
  for (const auto& group : held_out) groups.erase(group.first);
  return held_out;
}

}  // namespace

std::string agreed_label(std::vector<std::string> labels) {
  std::erase(labels, "");
  if (labels.empty()) return {};
  std::ranges::sort(labels);
  const std::string& median = labels[labels.size() / 2];
  return 2 * std::ranges::count(labels, median) > std::ssize(labels) ? median : "";
}

training_set split_examples(std::vector<judged_example> examples, const example_ids& seen) {
  std::ranges::sort(examples, {}, &judged_example::id);
  example_groups groups = groups_in(examples);
  const example_groups held_out = extract_held_out(groups, examples, seen);
  training_set out;
  // Taught examples are in the order of their ids, so that these alone decide about the model.
  const auto append = [&](const example_groups& part) {
    std::map<std::size_t, double> weights;
    for (const auto& [first, members] : part)
      for (const std::size_t index : members)
        weights[index] = 1 / static_cast<double>(members.size());
    for (const auto& [index, weight] : weights) {
      out.examples.push_back(std::move(examples[index].content));
      out.weights.push_back(weight);
    }
  };
  append(groups);
  append(held_out);
  for (const auto& group : groups)
    for (const std::size_t index : group.second) out.taught.insert(examples[index].id);
  return out;
}

comparison compare(const training_set& data, std::span<const double> reference,
                   std::span<const double> candidate) {
  comparison out;
  double known = 0;
  for (std::size_t index = 0; index < data.weights.size(); ++index) {
    const double weight = data.weights[index];
    known += weight * reference[index];
    out.lost += weight * std::max(0.0, reference[index] - candidate[index]);
    if (index < data.taught.size()) continue;
    out.groups += weight;
    out.reference += weight * reference[index];
    out.candidate += weight * candidate[index];
  }
  if (known > 0) out.lost /= known;
  return out;
}

}  // namespace troupe::retraining
