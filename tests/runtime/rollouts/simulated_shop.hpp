#pragma once

#include <troupe/models.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store.hpp>

#include <gtest/gtest.h>

#include <map>

#include "tests/support/contains.hpp"

namespace troupe::test {

using namespace std::chrono_literals;

template <int Factor>
struct times {
  int operator()(const int& number) const { return Factor * number; }
};

inline std::vector<module_definition> rollout_modules() {
  return {models_module(), rollouts_module(), store_module()};
}

inline rollout_options quick_steps() {
  return {.steps = {{25, 1s}, {50, 1s}, {100}}, .criteria = {{0.2}, {0.2}, {0.2}}};
}

/// A node in a simulation whose time passes only when the test says so.
class simulated_shop : public testing::Test {
 protected:
  explicit simulated_shop(const std::vector<module_definition>& modules = rollout_modules(),
                          const simulation_options& options = {})
      : world_(options), node_(world_.node("shop", modules)) {}

  void pass(duration time) { ASSERT_TRUE(clock_.call(time.count(), time + 1s)); }
  rollouts_handle& rollouts() { return world_.find_module<rollouts_handle>("shop"); }
  rollout_status status() { return *rollouts().status("pricing"); }

  /// Counts the responses to `count` calls, or their errors.
  std::map<std::string, int> call_often(const service<int, int>& target, int count) {
    std::map<std::string, int> responses;
    for (int number = 0; number < count; ++number) {
      const result<int> response = target.call(1, 1s);
      ++responses[response ? std::to_string(*response)
                           : std::string(to_string(response.error().code))];
    }
    return responses;
  }
  http_response send(const std::string& method, const std::string& path,
                     const http_fields& parameters = {}, const http_fields& headers = {}) {
    return *world_.request(
        "shop", {.method = method, .path = path, .parameters = parameters, .headers = headers});
  }

  simulation world_;
  group& node_;

 private:
  service<std::int64_t, success> clock_ =
      world_.node("clock").add_function("clock",
                                        [](const std::int64_t& time, call_context& context) {
                                          context.simulated_cost(duration(time));
                                        },
                                        {.blocking = true});
};

using counts = std::map<std::string, int>;

}  // namespace troupe::test
