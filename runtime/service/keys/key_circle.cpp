#include "runtime/service/keys/key_circle.hpp"

#include <troupe/support/text.hpp>

#include <set>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t max_searched_keys = 1024;
constexpr std::size_t max_named_keys = 16;

struct searched_key {
  std::shared_ptr<const keyed_request> request;
  std::size_t awaited = 0;  // the index of the one that it waits for
};

/// The requests that wait for this turn or for its key.
std::vector<std::weak_ptr<const keyed_request>> waiters_of(key_turn& turn) {
  return turn.keys->inspect([&](const key_ledger& /*locked*/) {
    std::vector<std::weak_ptr<const keyed_request>> waiters;
    if (turn.cell == nullptr) return waiters;
    const std::size_t count =
        std::min(max_searched_keys, turn.cell->crowd ? turn.cell->crowd->awaited : 0);
    for (auto each = turn.cell->mailbox.rbegin(); waiters.size() < count; ++each) {
      if (each->is_awaited) waiters.push_back(each->awaiting);
    }
    if (turn.message().is_awaited && turn.reached != key_turn::phase::responded)
      waiters.push_back(turn.message().awaiting);
    return waiters;
  });
}

error circle_from(const std::vector<searched_key>& searched, std::size_t first) {
  const auto name_at = [&](std::size_t index) {
    const key_turn& turn = *turn_of(*searched[index].request);
    return concat({turn.keys->name(), " '", turn.key, "'"});
  };
  std::string names = name_at(0);
  for (std::size_t index = first, count = 0; count < max_named_keys; ++count) {
    names += concat({" -> ", name_at(index)});
    if (index == 0) break;
    index = searched[index].awaited;
  }
  return caused_by(failure_cause::circle,
                   {errc::bad_input, concat({"these keys wait for each other: ", names,
                                             "; call keys in one order, or use send"})});
}

}  // namespace

error check_circle(const std::shared_ptr<const keyed_request>& waiter, const key_turn& holder) {
  std::vector<searched_key> searched{{waiter}};
  std::set<const keyed_request*> seen;
  for (std::size_t index = 0; index < std::min(searched.size(), max_searched_keys); ++index) {
    key_turn* const turn = turn_of(*searched[index].request);
    if (turn == &holder) return circle_from(searched, index);
    if (turn == nullptr) continue;
    for (const std::weak_ptr<const keyed_request>& each : waiters_of(*turn)) {
      std::shared_ptr<const keyed_request> next = each.lock();
      if (next && seen.insert(next.get()).second) searched.push_back({std::move(next), index});
    }
  }
  return {};
}

}  // namespace troupe::detail
