#include "actors/apps/discovery/pipeline/validator/flow_rules.hpp"

#include "actors/apps/discovery/pipeline/statistics/stream.hpp"
#include "actors/apps/discovery/pipeline/validator/value_rules.hpp"

namespace troupe::validator {

namespace {

std::uint64_t magnitude(std::int64_t step) noexcept {
  return step < 0 ? ~static_cast<std::uint64_t>(step) + 1 : static_cast<std::uint64_t>(step);
}

}  // namespace

std::string counter_rules::check_next(const field& counter, const message& message,
                                      std::uint64_t value, std::size_t width) {
  const auto stream = statistics::stream_of(message.flow, message.dir);
  const auto [entry, is_first] = last_.try_emplace({&counter, stream}, value);
  const auto previous = std::exchange(entry->second, value);
  const auto step = counter.step.value_or(1);
  if (is_first || step == 0) return {};
  const auto mask = width >= 8 ? ~std::uint64_t{0} : (std::uint64_t{1} << (8 * width)) - 1;
  const auto forward = (step > 0 ? value - previous : previous - value) & mask;
  const auto back = (0 - forward) & mask;
  if (value == counter.minimum || forward / magnitude(step) <= max_steps_forward) return {};
  if (back / magnitude(step) <= max_steps_back) return {};
  return "is " + std::to_string(value) + " after " + std::to_string(previous) + "; its step is " +
         std::to_string(step);
}

state_rules::state_rules(const format& format) : format_(format) {
  std::unordered_map<std::uint32_t, std::vector<std::uint64_t>> seen;
  for (const auto& transition : format.transitions)
    seen[transition.from].push_back(transition.seen);
  for (const auto& transition : format.transitions)
    if (chance_of_new(seen[transition.from]) < value_rules::closed_threshold)
      closed_[transition.from].insert(transition.to);
}

std::string state_rules::check_next(std::uint32_t flow, std::uint32_t type) {
  const auto [entry, is_first] = last_.try_emplace(flow, type);
  const auto previous = std::exchange(entry->second, type);
  if (is_first) return {};
  const auto known = closed_.find(previous);
  if (known == closed_.end() || known->second.contains(type)) return {};
  return format_.types[type].name + " never came after " + format_.types[previous].name;
}

}  // namespace troupe::validator
