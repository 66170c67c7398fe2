#include "actors/cluster/entities/key_outbox.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr std::uint64_t refill_rows_per_queue = 32;
constexpr std::size_t max_refill_rows = 512;
constexpr std::uint64_t max_refill_bytes = 1U << 20U;
constexpr std::size_t max_discarded_rows = 512;  // in one commit

bool has_backlog_rows(const key_outbox::backlog& queue) { return queue.first() < queue.end(); }

key_outbox::address address_of_send(const key_outbox::send& request) {
  return {request.service(), request.key()};
}

}  // namespace

error missing_outbox() {
  return {errc::bad_config, "a key that sends needs the option recovery = store"};
}

key_outbox::key_outbox(const wire::KeyTimers& stored, std::uint64_t fencing, std::int64_t now_ms,
                       std::uint64_t generation)
    : last_position_((fencing << 32U) + (generation >> 34U)) {
  for (send request : stored.outbox()) {
    if (request.sent_ms() == 0) request.set_sent_ms(now_ms);
    receiver& target = receivers_[address_of_send(request)];
    add_to_window(target, std::move(request));
  }
  confirmed_commits_ = ++begun_commits_;
  for (const backlog& queue : stored.backlogs()) {
    switch (queue.kind()) {
      case backlog::OF_RECEIVER: receivers_[{queue.service(), queue.key()}].rest = queue; break;
      case backlog::OF_SERVICE: services_[queue.service()] = queue; break;
      default: discarded_.push_back(queue);
    }
  }
  has_changes_ = stored.version() != 0 && stored.index_tag().empty();
}

bool key_outbox::takes_receiver_of(const std::string& service, window_size room) const {
  const bool has_bytes = used_.bytes / 2 < room.bytes;
  if (has_bytes && receivers_.size() < room.sends) return true;
  const auto count = static_cast<std::size_t>(std::distance(
      receivers_.lower_bound({service, {}}), receivers_.lower_bound({service + '\0', {}})));
  return count == 0 || (has_bytes && count < room.sends);
}

void key_outbox::add(send request, window_size room) {
  has_changes_ = true;
  request.set_position(++last_position_);
  const std::string service = request.service();
  if (!services_.contains(service) &&
      (receivers_.contains(address_of_send(request)) || takes_receiver_of(service, room)))
    return add_to_receiver(std::move(request), room);
  add_to_backlog(services_[service], backlog::OF_SERVICE, std::move(request));
}

void key_outbox::add_to_receiver(send request, window_size room) {
  receiver& target = receivers_[address_of_send(request)];
  const bool fits = target.window.empty() || (used_.sends < room.sends && used_.bytes < room.bytes);
  if (fits && !has_backlog_rows(target.rest)) return add_to_window(target, std::move(request));
  add_to_backlog(target.rest, backlog::OF_RECEIVER, std::move(request));
}

void key_outbox::add_to_window(receiver& target, send request) {
  ++used_.sends;
  used_.bytes += request.ByteSizeLong();
  target.window.push_back({std::move(request), begun_commits_ + 1});
}

void key_outbox::add_to_backlog(backlog& queue, backlog::Kind kind, send request) {
  if (!has_backlog_rows(queue)) {
    queue.Clear();
    queue.set_kind(kind);
    queue.set_service(request.service());
    if (kind == backlog::OF_RECEIVER) queue.set_key(request.key());
    queue.set_id(++last_position_);
  }
  std::string row = encode_parked(std::move(request));
  queue.set_max_row_bytes(std::max<std::uint64_t>(queue.max_row_bytes(), row.size()));
  added_rows_[backlog_row(queue.id(), queue.end())] = std::move(row);
  queue.set_end(queue.end() + 1);
  queue.set_size(queue.size() + 1);
}

void key_outbox::remove_from_window(receiver& target, std::list<waiting_send>::iterator position) {
  has_changes_ = true;
  --used_.sends;
  used_.bytes -= position->request.ByteSizeLong();
  if (position == target.window.begin()) {
    target.is_open = false;
    target.retry = {};
  }
  target.window.erase(position);
}

void key_outbox::remove_first(const address& target) {
  receiver& served = receivers_.at(target);
  const std::uint64_t epoch = served.first().epoch();
  remove_from_window(served, served.window.begin());
  if (served.window.empty()) {
    if (!has_backlog_rows(served.rest)) receivers_.erase(target);
  } else if (served.first().epoch() != epoch) {
    // A send without an epoch must not come again once the positions may have begun anew.
    served.window.front().commit = begun_commits_ + 1;
  }
}

// Once a later send has arrived, the receiver would confirm this one if it came again.
void key_outbox::give_up_first(const address& target, const std::string& reason,
                               std::int64_t now_ms) {
  receiver& failing = receivers_.at(target);
  set_reason(failing, reason);
  add_dead_letter(encode_parked(failing.first()), now_ms);
  for (waiting_send& later : failing.window) later.commit = begun_commits_ + 1;
  remove_first(target);
}

void key_outbox::keep_identity_of_first(receiver& failing) {
  used_.bytes -= failing.first().ByteSizeLong();
  failing.window.front().request.add_former_positions(failing.first().position());
  used_.bytes += failing.first().ByteSizeLong();
}

void key_outbox::set_reason(receiver& failing, const std::string& reason) {
  has_changes_ = true;
  used_.bytes -= failing.first().ByteSizeLong();
  failing.window.front().request.set_reason(reason);
  used_.bytes += failing.first().ByteSizeLong();
}

void key_outbox::add_dead_letter(std::string parked, std::int64_t now_ms) {
  has_changes_ = true;
  added_rows_[dead_letter_row(now_ms, ++last_position_)] = std::move(parked);
}

void key_outbox::delete_row(const std::string& name) {
  has_changes_ = true;
  if (added_rows_.erase(name) == 0) deleted_rows_.push_back(name);
}

void key_outbox::discard(backlog queue) {
  if (!has_backlog_rows(queue)) return;
  queue.set_kind(backlog::DISCARDED);
  discarded_.push_back(std::move(queue));
}

void key_outbox::cancel(const address& target) {
  has_changes_ = true;
  if (const auto shared = services_.find(target.first); shared != services_.end()) {
    auto& all = *shared->second.mutable_cancellations();
    const auto former = std::ranges::find(all, target.second, &backlog::Cancellation::key);
    backlog::Cancellation& cancelled = former == all.end() ? *all.Add() : *former;
    cancelled.set_key(target.second);
    cancelled.set_end(shared->second.end());
  }
  const auto found = receivers_.find(target);
  if (found == receivers_.end()) return;
  receiver& ended = found->second;
  while (!ended.window.empty()) remove_from_window(ended, ended.window.begin());
  discard(std::move(ended.rest));
  receivers_.erase(found);
}

void key_outbox::clear() {
  for (auto& [name, queue] : std::exchange(services_, {})) discard(std::move(queue));
  for (auto& [name, target] : std::exchange(receivers_, {})) discard(std::move(target.rest));
  added_rows_.clear();
  used_ = {};
  has_changes_ = true;
}

key_outbox::backlog* key_outbox::backlog_with(const std::string& row, const send& request) {
  const auto own = receivers_.find(address_of_send(request));
  if (own != receivers_.end() && is_in_backlog(own->second.rest, row, request))
    return &own->second.rest;
  const auto shared = services_.find(request.service());
  return shared != services_.end() && is_in_backlog(shared->second, row, request) ? &shared->second
                                                                                  : nullptr;
}

// The order stays, so it is the first send of the same receiver that goes at once.
bool key_outbox::retry(const std::string& id, const send* parked) {
  const auto has_id = [&id](const waiting_send& each) { return id_of_send(each.request) == id; };
  for (auto& [name, target] : receivers_) {
    if (parked != nullptr ? name != address_of_send(*parked)
                          : std::ranges::none_of(target.window, has_id))
      continue;
    target.retry = {};
    target.failures = std::min(target.failures, 1U);
    return true;
  }
  return parked != nullptr && backlog_with(id, *parked) != nullptr;
}

bool key_outbox::drop(const std::string& id, const send* parked) {
  if (backlog* queue = parked == nullptr ? nullptr : backlog_with(id, *parked)) {
    queue->set_size(queue->size() - 1);
    delete_row(id);
    return true;
  }
  const auto has_id = [&id](const waiting_send& each) { return id_of_send(each.request) == id; };
  for (auto& [name, target] : receivers_) {
    const auto found = std::ranges::find_if(target.window, has_id);
    if (found == target.window.end()) continue;
    if (found == target.window.begin()) target.failures = 0;
    remove_from_window(target, found);
    remove_empty_queues();
    return true;
  }
  return false;
}

void key_outbox::remove_empty_queues() {
  std::erase_if(services_, [](const auto& named) { return !has_backlog_rows(named.second); });
  std::erase_if(receivers_, [](const auto& named) {
    return named.second.window.empty() && !has_backlog_rows(named.second.rest);
  });
}

std::vector<std::string> key_outbox::rows_to_read(window_size room) const {
  std::vector<const backlog*> queues;
  for (const auto& [name, target] : receivers_) {
    if (target.window.empty()) queues.push_back(&target.rest);
  }
  for (const auto& [name, queue] : services_) {
    if (takes_receiver_of(name, room)) queues.push_back(&queue);
  }
  if (queues.empty()) return {};
  // Each queue is the first one in turn.
  std::ranges::rotate(queues,
                      queues.begin() + static_cast<std::ptrdiff_t>(begun_commits_ % queues.size()));
  const auto rows_each =
      std::clamp<std::uint64_t>(max_refill_rows / queues.size(), 1, refill_rows_per_queue);
  std::vector<std::string> names;
  std::uint64_t bytes = 0;
  for (const backlog* queue : queues) {
    const std::uint64_t end = std::min(queue->end(), queue->first() + rows_each);
    for (auto number = queue->first();
         number < end && names.size() < max_refill_rows && bytes < max_refill_bytes; ++number) {
      names.push_back(backlog_row(queue->id(), number));
      bytes += queue->max_row_bytes();
    }
  }
  std::ranges::sort(names);
  return names;
}

// Refills may double the window, because a receiver that is away may have filled it.
bool key_outbox::takes_next_of(const backlog& queue, const send& request, window_size room) const {
  const auto target = receivers_.find(address_of_send(request));
  if (target == receivers_.end()) return takes_receiver_of(request.service(), room);
  return queue.kind() == backlog::OF_SERVICE || target->second.window.empty() ||
         (used_.sends / 2 < room.sends && used_.bytes < room.bytes);
}

error key_outbox::refill_from(backlog& queue, const std::vector<std::string>& names,
                              const key_rows& rows, window_size room) {
  for (; has_backlog_rows(queue); queue.set_first(queue.first() + 1)) {
    const std::string name = backlog_row(queue.id(), queue.first());
    if (!std::ranges::binary_search(names, name)) break;
    const key_rows& source = added_rows_.contains(name) ? added_rows_ : rows;
    const auto row = source.find(name);
    if (row == source.end()) continue;  // An operator has dropped it.
    const auto parked = decode_parked(row->second);
    if (!parked) return parked.error();
    const send& request = parked->send();
    if (!takes_next_of(queue, request, room)) break;
    if (queue.kind() == backlog::OF_RECEIVER) {
      add_to_window(receivers_.at({queue.service(), queue.key()}), request);
    } else if (is_in_backlog(queue, name, request)) {
      add_to_receiver(request, room);
    }
    queue.set_size(queue.size() - 1);
    delete_row(name);
  }
  return {};
}

error key_outbox::refill(const std::vector<std::string>& names, const key_rows& rows,
                         window_size room) {
  has_changes_ = true;
  for (auto& [name, target] : receivers_) {
    if (error problem = refill_from(target.rest, names, rows, room)) return problem;
  }
  for (auto& [name, queue] : services_) {
    if (error problem = refill_from(queue, names, rows, room)) return problem;
    auto& all = *queue.mutable_cancellations();
    const auto is_past = [first = queue.first()](const auto& each) { return each.end() <= first; };
    all.erase(std::remove_if(all.begin(), all.end(), is_past), all.end());
  }
  remove_empty_queues();
  return {};
}

std::string key_outbox::save(std::string_view service, wire::KeyTimers work, store_request& write) {
  while (!discarded_.empty() && deleted_rows_.size() < max_discarded_rows) {
    backlog& queue = discarded_.back();
    delete_row(backlog_row(queue.id(), queue.first()));
    queue.set_first(queue.first() + 1);
    if (!has_backlog_rows(queue)) discarded_.pop_back();
  }
  std::vector<const send*> sends;
  sends.reserve(used_.sends);
  for (const auto& [name, target] : receivers_) {
    for (const waiting_send& each : target.window) sends.push_back(&each.request);
    if (has_backlog_rows(target.rest)) *work.add_backlogs() = target.rest;
  }
  for (const auto& [name, queue] : services_) *work.add_backlogs() = queue;
  for (const backlog& queue : discarded_) *work.add_backlogs() = queue;
  write.rows.merge(std::exchange(added_rows_, {}));
  write.names = std::exchange(deleted_rows_, {});
  has_changes_ = false;
  ++begun_commits_;
  return encode_work(service, std::move(work), sends);
}

std::vector<key_outbox::receiver*> key_outbox::free_receivers() {
  std::vector<receiver*> found;
  for (auto& [name, target] : receivers_) {
    if (!target.is_open && !target.window.empty() &&
        target.window.front().commit <= confirmed_commits_)
      found.push_back(&target);
  }
  return found;
}

std::vector<const key_outbox::send*> key_outbox::next_sends(const receiver& target,
                                                            std::size_t max_count) const {
  std::vector<const send*> found;
  for (const waiting_send& each : target.window) {
    if (found.size() == max_count || each.commit > confirmed_commits_ ||
        each.request.epoch() != target.first().epoch())
      break;
    found.push_back(&each.request);
  }
  return found;
}

key_outbox::receiver* key_outbox::find(const address& target, std::uint64_t position) {
  const auto found = receivers_.find(target);
  if (found == receivers_.end() || found->second.window.empty()) return nullptr;
  return found->second.first().position() == position ? &found->second : nullptr;
}

bool key_outbox::is_held_up(window_size room) const {
  const auto waits = [this](const auto& named) {
    return named.second.window.empty() || named.second.window.front().commit > begun_commits_;
  };
  const auto can_move = [&](const auto& named) { return takes_receiver_of(named.first, room); };
  return !discarded_.empty() || !added_rows_.empty() || std::ranges::any_of(receivers_, waits) ||
         std::ranges::any_of(services_, can_move);
}

bool key_outbox::is_delivering() const {
  return has_changes_ ||
         std::ranges::any_of(receivers_, [](const auto& named) { return named.second.is_open; });
}

std::uint64_t key_outbox::size(const std::vector<detail::key_send>& sends) const {
  std::set<address> cancelled;
  for (const detail::key_send& each : sends) {
    if (each.is_cancellation) cancelled.emplace(each.service, each.key);
  }
  std::uint64_t total = 0;
  for (const auto& [name, target] : receivers_) {
    if (!cancelled.contains(name))
      total += target.window.size() + (has_backlog_rows(target.rest) ? target.rest.size() : 0);
  }
  for (const auto& [name, queue] : services_) total += queue.size();
  return total;
}

}  // namespace troupe::cluster
