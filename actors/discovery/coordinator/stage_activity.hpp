#pragma once

#include <troupe/discovery/findings.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <vector>

namespace troupe::discovery {

/// What the calls of one or more coordinators say about a stage.
struct stage_activity {
  time_point last_answered = time_point::min();
  duration max_cost{0};  // the predicted cost of the most expensive open call
};

/// Lets the coordinators of a node see each other's `stage_activity`. They share the workers, so a
/// stage that answers no call of one coordinator may be busy with those of the others.
///
/// Each coordinator has a board of its own, and all boards of a node share their entries. Different
/// threads may use different boards.
class activity_board {
 public:
  /// Creates the board of coordinator 0.
  explicit activity_board(std::size_t coordinators = 1)
      : rows_(std::make_shared<std::vector<row>>(coordinators)) {}

  [[nodiscard]] activity_board for_coordinator(std::size_t index) const {
    auto board = *this;
    board.own_row_ = index;
    return board;
  }

  void publish(stage_id stage, const stage_activity& activity) {
    auto& own = rows_->at(own_row_)[static_cast<std::size_t>(stage)];
    // A coordinator that ends or has just been restarted knows less than the board.
    own.last_answered.store(std::max(activity.last_answered, own.last_answered.load()),
                            std::memory_order_relaxed);
    own.max_cost.store(activity.max_cost, std::memory_order_relaxed);
  }

  /// Returns the latest answer and the highest cost that the other coordinators have published.
  [[nodiscard]] stage_activity activity_of_others(stage_id stage) const {
    stage_activity others;
    for (std::size_t index = 0; index < rows_->size(); ++index) {
      if (index == own_row_) continue;
      const auto& other = (*rows_)[index][static_cast<std::size_t>(stage)];
      others.last_answered = std::max(others.last_answered, other.last_answered.load());
      others.max_cost = std::max(others.max_cost, other.max_cost.load());
    }
    return others;
  }

 private:
  struct alignas(64) entry {  // Entries that different threads write must not share a cache line.
    std::atomic<time_point> last_answered{time_point::min()};
    std::atomic<duration> max_cost{duration{0}};
  };
  using row = std::array<entry, all_stages.size()>;

  std::shared_ptr<std::vector<row>> rows_;  // by coordinator
  std::size_t own_row_ = 0;
};

}  // namespace troupe::discovery
