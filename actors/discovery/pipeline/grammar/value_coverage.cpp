#include "actors/discovery/pipeline/grammar/value_coverage.hpp"

#include <algorithm>
#include <set>

#include "actors/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::grammar {

namespace {

/// Returns the number of messages of each flow.
template <class MessageOfFlow>
std::vector<std::uint32_t> sizes_of_flows(std::vector<MessageOfFlow> messages) {
  std::ranges::sort(messages);
  std::vector<std::uint32_t> out;
  const MessageOfFlow* last = nullptr;
  for (const auto& message : messages) {
    if (last == nullptr || last->first != message.first) out.push_back(0);
    ++out.back();
    last = &message;
  }
  return out;
}

}  // namespace

void value_coverage::add(std::string_view value, std::uint32_t flow, std::uint32_t message) {
  const auto add_to = [added =
                           message_of_flow{flow, message}](std::vector<message_of_flow>& messages) {
    const bool is_new = messages.empty() || messages.back() != added;
    if (is_new) messages.push_back(added);
    return is_new;
  };
  auto known = messages_by_value_.find(value);
  if (known == messages_by_value_.end())
    known = messages_by_value_.try_emplace(std::string(value)).first;
  const bool is_new_value = add_to(known->second);
  const bool is_new_message = add_to(messages_);
  has_several_values_ = has_several_values_ || (is_new_value && !is_new_message);
}

double value_coverage::chance_of_new() const {
  if (messages_.empty()) return 1;
  std::uint64_t pairs = 0;                          // pairs of a value and a flow that has it
  std::uint64_t single_flow_values = 0;             // values that only one flow has
  std::set<std::uint32_t> flows_with_own_value;     // flows with such a value
  std::set<std::uint32_t> messages_with_own_value;  // messages with a value that no other has
  for (const auto& [bytes, messages] : messages_by_value_) {
    const auto flows = sizes_of_flows(messages).size();
    pairs += flows;
    if (flows == 1) ++single_flow_values, flows_with_own_value.insert(messages.begin()->first);
    if (messages.size() == 1) messages_with_own_value.insert(messages.begin()->second);
  }
  const auto flows = sizes_of_flows(messages_);
  const auto short_flows = static_cast<std::uint64_t>(std::ranges::count(flows, 1U));
  const double new_flow = statistics::chance_of_unseen(short_flows, messages_.size());
  const double own_value =
      flows.size() == 1 ? 1
      : has_several_values_
          ? statistics::chance_of_unseen(flows_with_own_value.size(), flows.size())
          : statistics::chance_of_unseen(single_flow_values, pairs);
  const double known_flow =
      static_cast<double>(messages_with_own_value.size()) / static_cast<double>(messages_.size());
  return new_flow * std::min(1.0, own_value) + (1 - new_flow) * known_flow;
}

std::vector<known_value> value_coverage::by_frequency() const {
  std::vector<known_value> out;
  for (const auto& [bytes, messages] : messages_by_value_) out.push_back({bytes, messages.size()});
  std::ranges::stable_sort(out, std::greater{}, &known_value::seen);
  return out;
}

}  // namespace troupe::grammar
