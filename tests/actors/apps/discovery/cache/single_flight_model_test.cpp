#include <troupe/cache/single_flight.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "tests/actors/apps/discovery/cache/random_operations.hpp"

namespace troupe::cache {
namespace {

class single_flight_model : public random_operations {
 protected:
  struct follower {
    std::uint64_t requester = 0;
    time_point deadline;
  };
  struct flight {
    std::uint64_t ticket = 0;
    time_point deadline;
    std::vector<follower> followers;
  };
  using successors = std::vector<std::pair<std::uint64_t, std::uint64_t>>;  // requester and ticket

  [[nodiscard]] std::size_t waiting() const {
    std::size_t sum = 0;
    for (const auto& [key, held] : flights_) sum += held.followers.size();
    return sum;
  }
  // Returns the key of the flight whose leader is due first.
  [[nodiscard]] std::uint64_t first_due() const {
    const auto order = [](const auto& entry) {
      return std::pair{entry.second.deadline, entry.second.ticket};
    };
    return std::ranges::min_element(flights_, {}, order)->first;
  }
  void replace_leader(std::uint64_t key, successors& out) {
    auto& [ticket, deadline, followers] = flights_.at(key);
    const auto next = std::ranges::find_if(
        followers, [&](const follower& candidate) { return candidate.deadline > now_; });
    if (next == followers.end()) {
      flights_.erase(key);
      return;
    }
    ticket = ++last_ticket_;
    deadline = next->deadline;
    out.emplace_back(next->requester, ticket);
    followers.erase(followers.begin(), next + 1);
  }

  void lead(std::uint64_t key) {
    const auto deadline = now_ + time_below(20);
    std::optional<std::uint64_t> expected;
    if (deadline > now_ && !flights_.contains(key)) {
      expected = ++last_ticket_;
      flights_[key] = {last_ticket_, deadline, {}};
    }
    EXPECT_EQ(subject_.lead({key, 0}, deadline, now_), expected);
  }
  void follow(std::uint64_t key) {
    const follower added{++last_requester_, now_ + time_below(20)};
    const bool is_admitted = flights_.contains(key) && waiting() < 4;
    if (is_admitted) flights_[key].followers.push_back(added);
    EXPECT_EQ(subject_.follow({key, 0}, added.requester, added.deadline), is_admitted);
  }
  void finish(std::uint64_t key) {
    std::vector<std::uint64_t> expected;
    for (const auto& waiter : flights_[key].followers) expected.push_back(waiter.requester);
    flights_.erase(key);
    EXPECT_EQ(subject_.finish({key, 0}), expected);
  }
  void abandon(std::uint64_t key) {
    const auto ticket = last_ticket_ - below(2);
    successors expected;
    if (flights_.contains(key) && flights_[key].ticket == ticket) replace_leader(key, expected);
    successors actual;
    if (const auto next = subject_.abandon({key, 0}, ticket, now_)) {
      actual.emplace_back(next->requester, next->ticket);
    }
    EXPECT_EQ(actual, expected);
  }
  void leave(std::uint64_t key) {
    const auto requester = last_requester_ - below(4);
    subject_.leave({key, 0}, requester);
    if (!flights_.contains(key)) return;
    std::erase_if(flights_[key].followers,
                  [&](const follower& waiter) { return waiter.requester == requester; });
  }
  void replace_overdue() {
    successors expected;
    while (!flights_.empty() && flights_[first_due()].deadline <= now_) {
      replace_leader(first_due(), expected);
    }
    successors actual;
    for (const auto& next : subject_.replace_overdue(now_)) {
      actual.emplace_back(next.requester, next.ticket);
    }
    EXPECT_EQ(actual, expected);
  }

  single_flight subject_{{.waiting_limit = 4}};
  std::map<std::uint64_t, flight> flights_;
  std::uint64_t last_ticket_ = 0;
  std::uint64_t last_requester_ = 0;
};

TEST_P(single_flight_model, leaders_followers_and_deadlines_agree_with_a_table_of_flights) {
  for (int step = 0; step < 4000 && !HasFailure(); ++step) {
    now_ += time_below(2);
    const auto key = below(3);
    switch (below(10)) {
      case 0:
      case 1: lead(key); break;
      case 2: finish(key); break;
      case 3: abandon(key); break;
      case 4: leave(key); break;
      case 5: replace_overdue(); break;
      default: follow(key);
    }
    EXPECT_EQ(subject_.flights(), flights_.size()) << "step " << step;
    EXPECT_EQ(subject_.waiting(), waiting());
    EXPECT_EQ(subject_.next_due().value_or(time_point::max()),
              flights_.empty() ? time_point::max() : flights_[first_due()].deadline);
  }
}

INSTANTIATE_TEST_SUITE_P(seeds, single_flight_model, ::testing::Values(1U, 2U, 3U));

}  // namespace
}  // namespace troupe::cache
