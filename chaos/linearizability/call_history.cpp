#include <troupe/linearizability.hpp>

#include <fmt/format.h>

#include <map>
#include <stdexcept>
#include <utility>

#include "chaos/linearizability/shrink.hpp"

namespace troupe {

std::size_t call_history::begin(std::string key, std::string operation, std::string argument) {
  const std::lock_guard guard(lock_);
  calls_.emplace_back(recorded_call{.key = std::move(key),
                                    .operation = std::move(operation),
                                    .argument = std::move(argument),
                                    .begun = ++events_});
  return calls_.size() - 1;
}

std::optional<recorded_call>& call_history::open_call(std::size_t call) {
  if (call < calls_.size() && calls_[call] && calls_[call]->ended == 0) return calls_[call];
  throw std::logic_error(fmt::format(
      "call {} of the history is not open: end each call once, by the number that `begin` gave",
      call));
}

void call_history::complete(std::size_t call, std::optional<std::string> response) {
  const std::lock_guard guard(lock_);
  recorded_call& record = *open_call(call);
  if (chaos::is_read(record) && !response)
    throw std::logic_error(fmt::format(
        "call {} of the history is a read: complete it with the state that it saw", call));
  record.ended = ++events_;
  record.response = std::move(response);
}

void call_history::reject(std::size_t call) {
  const std::lock_guard guard(lock_);
  open_call(call).reset();
}

history_report call_history::check(const sequential_model& model,
                                   const history_limits& limits) const {
  std::map<std::string, std::vector<recorded_call>> keys;
  std::size_t completed = 0;
  std::size_t accepted = 0;
  for (const std::lock_guard guard(lock_); const std::optional<recorded_call>& call : calls_) {
    if (!call) continue;
    ++accepted;
    completed += static_cast<std::size_t>(call->ended != 0);
    if (call->ended != 0 || !chaos::is_read(*call)) keys[call->key].push_back(*call);
  }
  if (completed == 0) return {.summary = "inconclusive: no call was completed"};
  history_report report{
      history_verdict::linearizable,
      fmt::format("linearizable (keys: {}, completed calls: {}, unknown outcomes: {})", keys.size(),
                  completed, accepted - completed)};
  for (auto& [key, calls] : keys) {
    const chaos::key_history history{model.initial_state, std::move(calls)};
    history_limits budget = limits;
    const chaos::order_result found = chaos::search_order(history, model, budget);
    if (found.verdict == history_verdict::violated) {
      chaos::key_history part = chaos::shrink_history(history, found.last_event, model, limits);
      return {.verdict = found.verdict,
              .summary = fmt::format(
                  "not linearizable: no order explains these calls of the key '{}'", key),
              .state = std::move(part.state),
              .excerpt = std::move(part.calls)};
    }
    if (found.verdict == history_verdict::inconclusive) {
      report = {.summary = fmt::format("inconclusive: the search for the key '{}' has reached {}. "
                                       "Raise it, or spread the calls over more keys",
                                       key, budget.max_steps == 0 ? "max_steps" : "max_bytes")};
    }
  }
  return report;
}

}  // namespace troupe
