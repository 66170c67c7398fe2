#include "actors/cluster/key_outbox.hpp"

#include <troupe/call_attributes.hpp>
#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <set>

#include "actors/cluster/timer_schedule.hpp"

namespace troupe::cluster {

namespace {

bool is_cancelled_by(const key_outbox::pending& request, const detail::key_send& send) {
  return send.is_cancellation && request.send.service() == send.service &&
         request.send.key() == send.key;
}

}  // namespace

error missing_outbox() {
  return {errc::bad_config, "a key that sends needs the options recovery = store and max_outbox"};
}

key_outbox::key_outbox(const std::string& timers_row, std::uint64_t fencing)
    : last_position_(fencing << 32U), confirmed_(last_position_) {
  wire::KeyTimers stored;
  stored.ParseFromString(timers_row);
  for (wire::KeyTimers::Send& send : *stored.mutable_outbox())
    pending_.push_back({std::move(send)});
}

error key_outbox::check(const std::vector<detail::key_send>& sends, std::uint32_t depth,
                        std::uint32_t max_size) const {
  if (sends.empty()) return {};
  if (max_size == 0) return missing_outbox();
  const auto added = static_cast<std::size_t>(
      std::ranges::count(sends, false, &detail::key_send::is_cancellation));
  if (added == 0) return {};
  if (depth >= max_depth) {
    return {errc::bad_input,
            "64 sends in a row have led to this request, which sends again; end the cycle, or use "
            "a timer"};
  }
  for (const detail::key_send& send : sends) {
    if (send.service.empty() ||
        std::max(send.service.size(), send.key.size()) > max_routing_key_bytes)
      return {errc::bad_input,
              "a send needs a service; that name and the key have at most 512 bytes"};
  }
  if (added > max_size) return {errc::too_large, "one request sends more than max_outbox allows"};
  const auto stays = [&sends](const pending& request) {
    return std::ranges::none_of(sends, std::bind_front(is_cancelled_by, std::cref(request)));
  };
  const std::size_t kept = added == sends.size()
                               ? pending_.size()
                               : static_cast<std::size_t>(std::ranges::count_if(pending_, stays));
  if (kept + added <= max_size) return {};
  return {errc::overloaded, "as many requests wait in the outbox of the key as may (max_outbox)",
          std::chrono::milliseconds(100)};
}

void key_outbox::add(std::vector<detail::key_send> sends, std::uint32_t depth) {
  for (detail::key_send& send : sends) {
    if (send.is_cancellation) {
      std::erase_if(pending_,
                    [&send](const pending& request) { return is_cancelled_by(request, send); });
      continue;
    }
    wire::KeyTimers::Send& added = pending_.emplace_back().send;
    added.set_service(std::move(send.service));
    added.set_key(std::move(send.key));
    added.set_type(std::move(send.type));
    added.set_request(std::move(send.request));
    added.set_position(++last_position_);
    added.set_depth(depth + 1);
  }
}

std::string key_outbox::take_encoded() {
  has_unsaved_removals_ = false;
  wire::KeyTimers stored;
  if (!pending_.empty()) stored.set_version(timers_version_with_outbox);
  for (const pending& request : pending_) *stored.add_outbox() = request.send;
  return stored.SerializeAsString();
}

std::vector<key_outbox::pending*> key_outbox::heads() {
  std::vector<pending*> found;
  std::set<std::pair<std::string_view, std::string_view>> receivers;
  for (pending& request : pending_) {
    if (request.send.position() > confirmed_) break;
    if (receivers.emplace(request.send.service(), request.send.key()).second && !request.is_open)
      found.push_back(&request);
  }
  return found;
}

void key_outbox::remove(std::uint64_t position) {
  std::erase_if(pending_,
                [position](const pending& request) { return request.send.position() == position; });
  has_unsaved_removals_ = true;
}

std::uint32_t key_outbox::postpone(std::uint64_t position, time_point now) {
  for (pending& request : pending_) {
    if (request.send.position() != position) continue;
    request.is_open = false;
    request.due = now + resilience::exponential_backoff(std::chrono::milliseconds(100), send_time,
                                                        ++request.failures);
    return request.failures;
  }
  return 0;
}

time_point key_outbox::next_due(time_point now) const {
  if (has_unsaved_removals_) return now;
  time_point due = pending_.empty() ? time_point::max() : now + send_time;
  for (const pending& request : pending_) {
    if (request.failures > 0 && !request.is_open) due = std::min(due, std::max(request.due, now));
  }
  return due;
}

std::size_t key_outbox::bytes() const {
  std::size_t total = 0;
  for (const pending& request : pending_) total += request.send.ByteSizeLong();
  return total;
}

}  // namespace troupe::cluster
