#include "chaos/discovery/world/lasting_damage.hpp"

#include <troupe/support/text.hpp>

#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include "chaos/discovery/model/answer_model.hpp"
#include "chaos/discovery/model/contents.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

// Longer than a breaker stays open and half open, and than a supervisor or a connection pauses.
constexpr duration rest_time = 40s;
constexpr duration budget = 1s;
constexpr duration interval = 50ms;  // between two requests to one node, which are never concurrent
// A breaker that was open closes only after some good calls.
constexpr int first_requests = 10;
constexpr int requests_per_mode = 3;
// For messages between actors. Everything else in the time of an answer is work of its stages.
constexpr duration max_idle_time = 5ms;

constexpr std::array modes{quality_mode::fast, quality_mode::balanced, quality_mode::accurate};

std::string describe_problem(const discovery_outcome& outcome) {
  if (!outcome) return std::string(to_string(outcome.error().code)) + ": " + outcome.error().text;
  const auto& answer = **outcome;
  if (answer.partial) return "a partial answer: " + answer.fallback_why;
  if (!answer.in_time) return "a late answer";
  if (time_without_work(answer) > max_idle_time) return "an answer for which it waited";
  return {};
}

class final_requests {
 public:
  final_requests(world& world, discovery_nodes& nodes, std::uint64_t seed)
      : world_(world),
        nodes_(nodes),
        input_(make_contents(1, ~seed).front()),  // unknown to all caches
        last_id_(world.history().requests.size()) {}

  void send(quality_mode mode, bool is_judged) {
    auto& clock = world_.clock();
    for (std::uint32_t node = 1; node <= world_.nodes(); ++node) {
      discovery_request request;
      request.id = {++last_id_};
      request.trace = {last_id_, 1};
      request.input = input_;
      request.mode = mode;
      request.budget = budget;
      request.use_cache = false;
      ++*open_;
      nodes_.submit(node, std::move(request),
                    [problems = problems_, open = open_, node, mode, is_judged](
                        const discovery_outcome& outcome, time_point) {
                      --*open;
                      auto problem = describe_problem(outcome);
                      if (!is_judged || problem.empty()) return;
                      problems->push_back(concat({"n", std::to_string(node), " gives in mode ",
                                                  to_string(mode), " ", problem}));
                    });
    }
    clock.run_until(clock.now() + interval);
  }

  [[nodiscard]] std::vector<std::string> take_problems() {
    auto& clock = world_.clock();
    clock.run_until(clock.now() + 2 * budget);
    if (*open_ != 0) problems_->push_back(std::to_string(*open_) + " requests have no answer");
    return std::move(*problems_);
  }

 private:
  world& world_;
  discovery_nodes& nodes_;
  traffic_group_ptr input_;
  std::uint64_t last_id_;
  // Shared with the callbacks, which the world may call later.
  std::shared_ptr<int> open_ = std::make_shared<int>(0);  // requests without an answer
  std::shared_ptr<std::vector<std::string>> problems_ =
      std::make_shared<std::vector<std::string>>();
};

}  // namespace

std::vector<std::string> find_lasting_damage(world& world, discovery_nodes& nodes,
                                             std::uint64_t seed) {
  auto& clock = world.clock();
  clock.run_until(clock.now() + rest_time);
  final_requests requests(world, nodes, seed);
  for (int i = 0; i < first_requests; ++i) requests.send(quality_mode::balanced, false);
  for (const auto mode : modes) {
    for (int i = 0; i < requests_per_mode; ++i) requests.send(mode, true);
  }
  return requests.take_problems();
}

}  // namespace troupe::chaos
