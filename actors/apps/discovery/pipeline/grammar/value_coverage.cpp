#include "actors/apps/discovery/pipeline/grammar/value_coverage.hpp"

#include <algorithm>
#include <set>

#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::grammar {

bool value_coverage::message_runs::add(std::uint32_t flow, std::uint32_t message) {
  if (runs.empty() || runs.back().flow != flow) {
    if (runs.empty()) runs.reserve(16);
    runs.push_back({flow, 0});
  } else if (message == last_message) {
    return false;
  }
  ++runs.back().messages;
  last_message = message;
  ++count;
  return true;
}

std::vector<std::uint32_t> value_coverage::message_runs::sizes_of_flows() const {
  if (runs.size() == 1) return {runs.front().messages};
  auto sorted = runs;
  std::ranges::sort(sorted, {}, &run::flow);
  std::vector<std::uint32_t> sizes;
  sizes.reserve(sorted.size());
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    if (i == 0 || sorted[i - 1].flow != sorted[i].flow) sizes.push_back(0);
    sizes.back() += sorted[i].messages;
  }
  return sizes;
}

void value_coverage::add(std::string_view value, std::uint32_t flow, std::uint32_t message) {
  auto known = index_by_value_.lower_bound(value);
  if (known == index_by_value_.end() || known->first != value) {
    known = index_by_value_.try_emplace(known, std::string(value), values_.size());
    values_.emplace_back();
  }
  last_index_ = known->second;
  add_last_value(flow, message);
}

void value_coverage::add_last_value(std::uint32_t flow, std::uint32_t message) {
  const bool is_new_value = values_[last_index_].add(flow, message);
  const bool is_new_message = messages_.add(flow, message);
  has_several_values_ = has_several_values_ || (is_new_value && !is_new_message);
}

double value_coverage::chance_of_new() const {
  if (messages_.count == 0) return 1;
  const auto flows = messages_.sizes_of_flows();
  std::uint64_t pairs = 0;                          // pairs of a value and a flow that has it
  std::uint64_t single_flow_values = 0;             // values that only one flow has
  std::set<std::uint32_t> flows_with_own_value;     // flows with such a value
  std::set<std::uint32_t> messages_with_own_value;  // messages with a value that no other has
  for (const auto& messages : values_) {
    const auto flow_count = messages.count == messages_.count ? flows.size()
                            : messages.runs.size() == 1       ? 1
                                                              : messages.sizes_of_flows().size();
    pairs += flow_count;
    if (flow_count == 1) {
      ++single_flow_values;
      flows_with_own_value.insert(messages.runs.front().flow);
    }
    if (messages.count == 1) messages_with_own_value.insert(messages.last_message);
  }
  const auto short_flows = static_cast<std::uint64_t>(std::ranges::count(flows, 1U));
  const double new_flow = statistics::chance_of_unseen(short_flows, messages_.count);
  const double own_value =
      flows.size() == 1 ? 1
      : has_several_values_
          ? statistics::chance_of_unseen(flows_with_own_value.size(), flows.size())
          : statistics::chance_of_unseen(single_flow_values, pairs);
  const double known_flow =
      static_cast<double>(messages_with_own_value.size()) / static_cast<double>(messages_.count);
  return new_flow * std::min(1.0, own_value) + (1 - new_flow) * known_flow;
}

std::vector<known_value> value_coverage::by_frequency() const {
  std::vector<known_value> out;
  for (const auto& [bytes, index] : index_by_value_) out.push_back({bytes, values_[index].count});
  if (out.size() > 1) std::ranges::stable_sort(out, std::greater{}, &known_value::seen);
  return out;
}

}  // namespace troupe::grammar
