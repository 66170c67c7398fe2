#include "runtime/cluster/keys/group_commit.hpp"

#include <unordered_set>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr std::size_t bytes_per_row = 64;
constexpr std::size_t bytes_per_claim = 4096;  // What it will read is unknown.
constexpr std::size_t min_early_writes = 64;

std::size_t bytes_of_key_write(const store_request& request) {
  std::size_t bytes = request.value.size() + (request.timers ? request.timers->size() : 0);
  for (const auto& [name, row] : request.rows) bytes += bytes_per_row + row.size();
  return bytes;
}

std::size_t bytes_in_group(const store_request& request) {
  if (request.kind == store_request::action::claim_key) return bytes_per_claim;
  return bytes_of_key_write(request) + bytes_per_row + request.lease.size();
}

}  // namespace

bool group_commit::accepts(const store_request& request) {
  return request.kind == store_request::action::write_key && request.names.empty() &&
         bytes_of_key_write(request) <= max_write_bytes;
}

void group_commit::submit(store_request request, duration max_wait, lease_store::callback done) {
  waiting_.push_back({std::move(request), deps_.now() + max_wait, std::move(done)});
  advance();
}

bool group_commit::may_begin() const {
  return open_commits_.empty() || (deps_.now() - open_commits_.back() >= stall_time &&
                                   open_commits_.size() <= deps_.max_stalled());
}

void group_commit::advance() {
  while (!waiting_.empty() && may_begin()) {
    if (waiting_.front().deadline > deps_.now()) return commit(take_group());
    const lease_store::callback done = std::move(waiting_.front().done);
    waiting_.pop_front();
    done(error{errc::unavailable, "earlier requests to the store took too long"});
  }
}

std::vector<group_commit::pending_write> group_commit::take_group() {
  std::unordered_set<std::string_view> keys;
  std::size_t bytes = 0;
  auto end = waiting_.begin();
  for (; end != waiting_.end(); ++end) {
    const store_request& next = end->request;
    bytes += bytes_in_group(next);
    if (bytes > max_group_bytes || next.generation != waiting_.front().request.generation ||
        !keys.insert(next.lease).second)
      break;
  }
  std::vector<pending_write> writes(std::move_iterator(waiting_.begin()), std::move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  return writes;
}

void group_commit::commit(std::vector<pending_write> writes) {
  std::vector<store_request> requests;
  requests.reserve(writes.size());
  for (const pending_write& write : writes) requests.push_back(write.request);
  const auto open = open_commits_.insert(open_commits_.end(), deps_.now());
  deps_.commit(std::move(requests),
               [this, open, writes = std::move(writes)](const result<store_response>& response) {
                 finish(writes, response);
                 open_commits_.erase(open);
                 advance();
               });
}

void group_commit::finish(std::span<const pending_write> writes,
                          const result<store_response>& response) {
  // The store does not say which key is fenced. After any other error the group may be written.
  if (writes.size() > 1 && !response && response.error().code == errc::fenced) {
    const auto middle = writes.begin() + std::ssize(writes) / 2;
    commit({writes.begin(), middle});
    return commit({middle, writes.end()});
  }
  // A large group gains little by waiting, so the store works on it during these responses.
  if (response && open_commits_.size() == 1 && waiting_.size() >= min_early_writes &&
      waiting_.front().deadline > deps_.now())
    commit(take_group());
  for (std::size_t index = 0; index < writes.size(); ++index) {
    if (response && !response->of_group.empty()) {
      writes[index].done(response->of_group.at(index));
    } else {
      writes[index].done(response);
    }
  }
}

}  // namespace troupe::cluster
