#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <vector>

#include "actors/apps/discovery/coordinator/stage_activity.hpp"

namespace troupe::detail {

/// The board of one of several coordinators. Each writes its own row and reads those of the others, so different
/// threads may use different boards. Decision 6 says why these are no messages.
class shared_activity_board final : public discovery::activity_board {
 public:
  // Entries that different threads write must not share a cache line.
  struct alignas(64) entry {
    std::atomic<time_point> last_answered{time_point::min()};
    std::atomic<duration> max_cost{duration{0}};
  };
  using table = std::vector<std::array<entry, all_stages.size()>>;  // by coordinator and stage

  shared_activity_board(std::shared_ptr<table> rows, std::size_t own_row)
      : rows_(std::move(rows)), own_row_(own_row) {}

  void publish(stage_id stage, const discovery::stage_activity& activity) override {
    auto& own = rows_->at(own_row_)[static_cast<std::size_t>(stage)];
    // A coordinator that ends or has just been restarted knows less than the board.
    own.last_answered.store(std::max(activity.last_answered, own.last_answered.load()),
                            std::memory_order_relaxed);
    own.max_cost.store(activity.max_cost, std::memory_order_relaxed);
  }

  [[nodiscard]] discovery::stage_activity activity_of_others(stage_id stage) const override {
    discovery::stage_activity others;
    for (std::size_t index = 0; index < rows_->size(); ++index) {
      if (index == own_row_) continue;
      const auto& other = (*rows_)[index][static_cast<std::size_t>(stage)];
      others.last_answered = std::max(others.last_answered, other.last_answered.load());
      others.max_cost = std::max(others.max_cost, other.max_cost.load());
    }
    return others;
  }

 private:
  std::shared_ptr<table> rows_;
  std::size_t own_row_;
};

}  // namespace troupe::detail
