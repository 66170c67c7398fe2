#include "chaos/linearizability/order_search.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <unordered_set>
#include <utility>

namespace troupe::chaos {
namespace {

using call_set = std::vector<std::size_t>;  // sorted indices

void insert_call(call_set& calls, std::size_t call) {
  calls.insert(std::ranges::lower_bound(calls, call), call);
}

/// A depth-first search that walks through the responses in their order. A call takes effect as late as it can: at its
/// own response, or when another response needs it.
class order_search {
 public:
  order_search(const key_history& history, const sequential_model& model, history_limits& budget)
      : calls_(history.calls), model_(model), budget_(budget) {
    for (std::size_t call = 0; call < calls_.size(); ++call)
      (calls_[call].ended == 0 ? unknown_ : responses_).push_back(call);
    std::ranges::sort(responses_, {}, [&](std::size_t call) { return calls_[call].ended; });
    for (std::size_t index = 0; index < responses_.size(); ++index) {
      if (is_read(calls_[responses_[index]])) reads_.push_back(index);
    }
    spend(calls_.size());
    visit({.state = intern(history.state)});
  }

  order_result run() {
    while (!pending_.empty()) {
      position current = std::move(pending_.back());
      pending_.pop_back();
      if (current.response == responses_.size()) return {history_verdict::linearizable};
      if (budget_.max_steps == 0 || bytes_ > budget_.max_bytes) return {};
      if (std::exchange(current.has_tried_due_call, true)) {
        try_other_calls(current);
      } else {
        pending_.push_back(current);
        try_due_call(current);
      }
    }
    return {history_verdict::violated, calls_[responses_[furthest_]].ended};
  }

 private:
  static constexpr std::size_t bytes_of_entry = 256;

  struct position {
    std::size_t response = 0;  // the first of `responses_` that is not explained yet
    const std::string* state = nullptr;
    call_set early = {};  // They have taken effect, and respond later.
    call_set used = {};   // They have taken effect, and never respond.
    bool has_tried_due_call = false;
  };

  void spend(std::uint64_t steps) { budget_.max_steps -= std::min(budget_.max_steps, steps); }

  const std::string* intern(std::string state) {
    const auto [found, is_new] = states_.insert(std::move(state));
    if (is_new) bytes_ += found->capacity();
    return &*found;
  }

  /// The calls that have begun before this response, and respond with it or later.
  const call_set& open_at(std::size_t response) {
    while (open_.size() <= response) {
      call_set open = open_.empty() ? call_set() : open_.back();
      const std::uint64_t now = calls_[responses_[open_.size()]].ended;
      std::erase_if(open, [&](std::size_t call) { return calls_[call].ended < now; });
      for (; begun_ < calls_.size() && calls_[begun_].begun < now; ++begun_) {
        if (calls_[begun_].ended != 0) open.push_back(begun_);
      }
      bytes_ += open.size() * sizeof(std::size_t);
      open_.push_back(std::move(open));
    }
    return open_[response];
  }

  void try_due_call(position current) {
    const std::size_t due = responses_[current.response];
    if (std::erase(current.early, due) > 0) {
      pending_.pop_back();  // There is no choice to come back to.
      ++current.response;
      return visit(std::move(current));
    }
    try_call(current, due);
    ++current.response;
    if (calls_[due].is_optional) visit(std::move(current));
  }

  // What is visited last is followed first: calls that have responded before those that have not.
  void try_other_calls(const position& current) {
    const std::size_t due = responses_[current.response];
    std::set<std::pair<std::string_view, std::string_view>>
        tried;  // Of equal calls, any one will do.
    for (const std::size_t index : unknown_) {
      const recorded_call& call = calls_[index];
      if (call.begun > calls_[due].ended) break;
      spend(1);
      if (!std::ranges::binary_search(current.used, index) &&
          tried.emplace(call.operation, call.argument).second)
        try_call(current, index);
    }
    for (const std::size_t index : open_at(current.response)) {
      if (index != due && !std::ranges::binary_search(current.early, index))
        try_call(current, index);
    }
  }

  void try_call(const position& current, std::size_t index) {
    const recorded_call& call = calls_[index];
    if (is_read(call)) return;  // `visit` has taken it if it fits.
    spend(1);
    std::string state = *current.state;
    const std::string response = model_.apply(state, call.operation, call.argument);
    if ((call.response && *call.response != response) || !may_reach_next_read(current, state))
      return;
    position next = current;
    next.state = intern(std::move(state));
    insert_call(call.ended == 0 ? next.used : next.early, index);
    visit(std::move(next));
  }

  bool may_reach_next_read(const position& current, const std::string& state) {
    if (!model_.may_become) return true;
    for (auto read = std::ranges::lower_bound(reads_, current.response); read != reads_.end();
         ++read) {
      if (std::ranges::binary_search(current.early, responses_[*read])) continue;
      if (model_.may_become(state, calls_[responses_[*read]].response.value())) return true;
      furthest_ = std::max(furthest_, *read);
      return false;
    }
    return true;
  }

  // A read changes nothing, so it is never wrong to take one as soon as it fits.
  void take_reads(position& next) {
    if (next.response == responses_.size()) return;
    const call_set& open = open_at(next.response);
    spend(open.size());
    for (const std::size_t index : open) {
      if (is_read(calls_[index]) && calls_[index].response == *next.state &&
          !std::ranges::binary_search(next.early, index))
        insert_call(next.early, index);
    }
  }

  // A position that has used fewer of the calls without a response can do all that this one can.
  void visit(position next) {
    take_reads(next);
    furthest_ = std::max(furthest_, next.response);
    std::vector<call_set>& seen = visited_[{next.response, next.state, next.early}];
    spend(seen.size());
    if (std::ranges::any_of(
            seen, [&](const call_set& used) { return std::ranges::includes(next.used, used); }))
      return;
    seen.push_back(next.used);
    bytes_ += bytes_of_entry + 2 * (next.early.size() + next.used.size()) * sizeof(std::size_t);
    next.has_tried_due_call = false;
    pending_.push_back(std::move(next));
  }

  const std::vector<recorded_call>& calls_;
  const sequential_model& model_;
  history_limits& budget_;
  std::vector<std::size_t> responses_;  // the calls that have ended, in that order
  std::vector<std::size_t> reads_;      // indices of `responses_`
  call_set unknown_;
  std::vector<call_set> open_;  // by response, as far as the search has come
  std::size_t begun_ = 0;       // how many calls `open_` has passed
  std::unordered_set<std::string> states_;
  std::map<std::tuple<std::size_t, const std::string*, call_set>, std::vector<call_set>> visited_;
  std::vector<position> pending_;
  std::size_t furthest_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace

order_result search_order(const key_history& history, const sequential_model& model,
                          history_limits& budget) {
  return order_search(history, model, budget).run();
}

}  // namespace troupe::chaos
