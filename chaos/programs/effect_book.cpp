#include "chaos/programs/effect_book.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::chaos::programs {

void effect_book::violate(const std::string& text) {
  if (violate_) std::exchange(violate_, nullptr)(text);
}

void effect_book::require(bool holds, std::string_view rule, std::size_t request,
                          std::string_view defect) {
  if (holds) return;
  violate(
      fmt::format("{}: request {} of {} {}", rule, request, messages_.at(request).ledger, defect));
}

std::size_t effect_book::add(message issued) {
  messages_.push_back(std::move(issued));
  return messages_.size() - 1;
}

std::size_t effect_book::issue(std::string ledger) { return add({.ledger = std::move(ledger)}); }

std::size_t effect_book::issue_notice(std::size_t request) {
  return add({.ledger = messages_.at(request).ledger, .watch = request});
}

std::size_t effect_book::issue_result(std::size_t notice) {
  return add({.ledger = messages_.at(notice).ledger, .notice = notice});
}

std::size_t effect_book::begin_run(std::size_t request) {
  runs_.push_back({.request = request});
  return runs_.size() - 1;
}

void effect_book::witness(std::size_t run) {
  const run_entry& cause = runs_.at(run);
  require(cause.has_succeeded, "effects", cause.request, "has had an effect without a success");
  messages_.at(cause.request).has_effect = true;
}

void effect_book::settle(const std::string& ledger, const std::vector<std::size_t>& state) {
  for (std::size_t id = 0; id < messages_.size(); ++id) {
    if (messages_[id].ledger == ledger) settle_message(id, state);
  }
}

void effect_book::settle_message(std::size_t id, const std::vector<std::size_t>& state) {
  const message& own = messages_[id];
  const auto count = std::ranges::count(state, id);
  if (own.notice) {
    const auto notice = std::ranges::find(state, *own.notice);
    const bool is_early = notice != state.end() && std::find(state.begin(), notice, id) == notice;
    return require(!promised_.keeps_sends || !is_early, "watch",
                   messages_.at(*own.notice).watch.value_or(id),
                   "has got its termination message before the last send");
  }
  require(!promised_.applies_once || count <= 1, "conservation", id, "is in the state twice");
  if (!promised_.keeps_state || count > 0) return;
  require(!own.has_effect, "effects", id, "has had an effect, and is not in the state");
  require(!own.is_confirmed, "conservation", id, "was confirmed, and is not in the state");
  if (own.watch && own.has_ended)
    require(!messages_.at(*own.watch).is_confirmed, "watch", *own.watch,
            "has lost its termination message");
}

}  // namespace troupe::chaos::programs
