#pragma once

#include <troupe/published.hpp>

#include <chrono>
#include <memory>

namespace troupe::test {

/// A handler for the numbers from 0 on, which computes for a while, and counts those that come in their order.
struct numbered_sends {
  struct counts {
    int all = 0;
    int in_order = 0;
  };

  void operator()(const int& number) const {
    for (const auto end = std::chrono::steady_clock::now() + cost;
         std::chrono::steady_clock::now() < end;) {
    }
    seen->update([number](counts& now) { now.in_order += number == now.all++ ? 1 : 0; });
  }

  /// Returns how many have come in order, once the last one has or after a minute.
  [[nodiscard]] int await(int wanted) const {
    seen->wait_until(std::chrono::steady_clock::now() + std::chrono::minutes(1),
                     [wanted](const counts& now) { return now.all >= wanted; });
    return seen->get()->in_order;
  }

  std::chrono::microseconds cost{100};
  std::shared_ptr<published<counts>> seen = std::make_shared<published<counts>>();
};

}  // namespace troupe::test
