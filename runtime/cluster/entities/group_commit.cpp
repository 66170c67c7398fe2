#include "runtime/cluster/entities/group_commit.hpp"

#include <unordered_set>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr std::size_t bytes_per_row = 64;
// In one group of all writes, the node and the store would take turns instead of working side by side.
constexpr std::size_t bytes_per_write = 1024;
constexpr std::size_t bytes_per_claim = 4096;  // What it will read is unknown.
constexpr std::size_t min_early_writes = 64;

std::size_t bytes_of_key_write(const store_request& request) {
  std::size_t bytes = request.value.size() + (request.timers ? request.timers->size() : 0);
  for (const auto& [name, row] : request.rows) bytes += bytes_per_row + row.size();
  return bytes;
}

std::size_t bytes_in_group(const store_request& request) {
  if (request.kind == store_request::action::claim_key) return bytes_per_claim;
  return bytes_of_key_write(request) + bytes_per_write + request.lease.size();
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
    if (waiting_.front().deadline > deps_.now()) return commit_next();
    const lease_store::callback done = std::move(waiting_.front().done);
    waiting_.pop_front();
    done(error{errc::unavailable, "earlier requests to the store took too long"});
  }
}

void group_commit::commit_next() {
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
  const auto writes = std::make_shared<std::vector<store_request>>();
  std::vector<lease_store::callback> callbacks;
  writes->reserve(keys.size());
  callbacks.reserve(keys.size());
  for (auto next = waiting_.begin(); next != end; ++next) {
    writes->push_back(std::move(next->request));
    callbacks.push_back(std::move(next->done));
  }
  waiting_.erase(waiting_.begin(), end);
  commit(writes, std::move(callbacks));
}

void group_commit::commit(const group& writes, std::vector<lease_store::callback> callbacks) {
  const auto open = open_commits_.insert(open_commits_.end(), deps_.now());
  deps_.commit(writes, [this, open, writes,
                        callbacks = std::move(callbacks)](const result<store_response>& response) {
    finish(writes, callbacks, response);
    open_commits_.erase(open);
    advance();
  });
}

void group_commit::finish(const group& writes, const std::vector<lease_store::callback>& callbacks,
                          const result<store_response>& response) {
  // The store does not say which key is fenced. After any other error the group may be written.
  if (writes->size() > 1 && !response && response.error().code == errc::fenced) {
    const auto commit_part = [&](std::ptrdiff_t first, std::ptrdiff_t end) {
      commit(std::make_shared<std::vector<store_request>>(writes->begin() + first,
                                                          writes->begin() + end),
             {callbacks.begin() + first, callbacks.begin() + end});
    };
    commit_part(0, std::ssize(callbacks) / 2);
    return commit_part(std::ssize(callbacks) / 2, std::ssize(callbacks));
  }
  // A large group gains little by waiting, so the store works on it during these responses.
  if (response && open_commits_.size() == 1 && waiting_.size() >= min_early_writes &&
      waiting_.front().deadline > deps_.now())
    commit_next();
  for (std::size_t index = 0; index < callbacks.size(); ++index) {
    if (response && !response->of_group.empty()) {
      callbacks[index](response->of_group.at(index));
    } else {
      callbacks[index](response);
    }
  }
}

}  // namespace troupe::cluster
