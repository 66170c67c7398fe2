#include "runtime/service/keys/key_cycles.hpp"

#include <troupe/support/text.hpp>

#include <set>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t max_searched_keys = 1024;
constexpr std::size_t max_named_keys = 16;

using request_list = std::vector<std::shared_ptr<const keyed_request>>;

struct searched_key {
  std::shared_ptr<const keyed_request> request;
  std::size_t awaited = 0;  // the index of the one that it waits for
};

bool awaits_other_keys(const entity_cell& cell) {
  const std::lock_guard hold(cell.lock);
  return cell.holder != nullptr && cell.holder->has_awaited_key.load(std::memory_order_relaxed);
}

// It needs the lock of the key, and a call that has no response yet.
const std::shared_ptr<const keyed_request>& waiter_of(const key_request& call) {
  return call.quick != nullptr ? call.quick->waiter : call.awaiting;
}

/// The requests that wait for this one or for its key. Returns `nullopt` if it does not hold its key.
std::optional<request_list> waiters_of(const key_request& request) {
  const entity_cell& cell = *request.cell;
  const std::lock_guard hold(cell.lock);
  if (cell.holder != &request) return std::nullopt;
  request_list waiters;
  const waiting_calls* const calls = cell.mailbox.calls();
  for (mailbox_call* each = calls != nullptr ? calls->list.last() : nullptr;
       each != nullptr && waiters.size() < max_searched_keys; each = calls->list.before(*each)) {
    if (waiter_of(call_of(*each))) waiters.push_back(waiter_of(call_of(*each)));
  }
  if (request.handler != key_request::progress::responded && waiter_of(request))
    waiters.push_back(waiter_of(request));
  return waiters;
}

error cycle_from(const std::vector<searched_key>& searched, std::size_t first) {
  const auto name_at = [&](std::size_t index) {
    const entity_cell& cell = *request_of(*searched[index].request).cell;
    return concat({cell.keys().name(), " '", cell.name, "'"});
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

[[gnu::noinline]] error search_cycle(const std::shared_ptr<const keyed_request>& waiter,
                                     const entity_cell& target) {
  std::vector<searched_key> searched{{waiter}};
  std::set<const keyed_request*> seen;
  for (std::size_t index = 0; index < std::min(searched.size(), max_searched_keys); ++index) {
    const key_request& request = request_of(*searched[index].request);
    const std::optional<request_list> waiters = waiters_of(request);
    if (!waiters) continue;
    if (request.cell.get() == &target) return cycle_from(searched, index);
    for (const std::shared_ptr<const keyed_request>& each : *waiters) {
      if (seen.insert(each.get()).second) searched.push_back({each, index});
    }
  }
  return {};
}

}  // namespace

error check_cycle(const std::shared_ptr<const keyed_request>& waiter, const entity_cell& target) {
  return awaits_other_keys(target) ? search_cycle(waiter, target) : error();
}

}  // namespace troupe::detail
