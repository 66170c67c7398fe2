#include "runtime/cluster/keys/group_commit.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

std::size_t bytes_of_key_write(const store_request& request) {
  constexpr std::size_t bytes_per_row = 64;  // It bounds the parameters of the statement.
  std::size_t bytes = request.value.size() + (request.timers ? request.timers->size() : 0);
  for (const auto& [name, row] : request.rows) bytes += bytes_per_row + row.size();
  return bytes;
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

void group_commit::advance() {
  while (open_commits_ == 0 && !waiting_.empty()) {
    if (waiting_.front().deadline > deps_.now()) return commit(take_group());
    const lease_store::callback done = std::move(waiting_.front().done);
    waiting_.pop_front();
    done(error{errc::unavailable, "earlier requests to the store took too long"});
  }
}

std::vector<group_commit::pending_write> group_commit::take_group() {
  std::vector<pending_write> writes;
  std::size_t bytes = 0;
  while (!waiting_.empty() && writes.size() < max_writes) {
    const store_request& next = waiting_.front().request;
    const auto has_same_key = [&next](const pending_write& write) {
      return write.request.lease == next.lease;
    };
    bytes += bytes_of_key_write(next);
    if (bytes > max_group_bytes || std::ranges::any_of(writes, has_same_key) ||
        (!writes.empty() && writes.front().request.generation != next.generation))
      break;
    writes.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  return writes;
}

void group_commit::commit(std::vector<pending_write> writes) {
  std::vector<store_request> requests;
  requests.reserve(writes.size());
  for (const pending_write& write : writes) requests.push_back(write.request);
  auto finish = [this, writes = std::move(writes)](const result<store_response>& response) {
    // The store does not say which key is fenced. After any other error the group may be written.
    const bool repeats_each =
        writes.size() > 1 && !response && response.error().code == errc::fenced;
    // A full group gains nothing by waiting, so the store works on it during these responses.
    if (response && open_commits_ == 1 && waiting_.size() >= max_writes &&
        waiting_.front().deadline > deps_.now())
      commit(take_group());
    for (const pending_write& write : writes) {
      if (repeats_each) {
        commit({write});
      } else if (response && !response->of_group.empty()) {
        write.done(response->of_group.at(static_cast<std::size_t>(&write - writes.data())));
      } else {
        write.done(response);
      }
    }
    --open_commits_;
    advance();
  };
  ++open_commits_;
  deps_.commit(std::move(requests), std::move(finish));
}

}  // namespace troupe::cluster
