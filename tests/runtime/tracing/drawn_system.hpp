#pragma once

#include <fmt/core.h>
#include <google/protobuf/empty.pb.h>
#include <troupe/cluster_simulation.hpp>
#include <troupe/task.hpp>

#include <cmath>

namespace troupe::tracing {

/// 5 to 30 services on 1 to 3 simulated nodes, with load, background errors and faults, all drawn from a seed.
class drawn_system {
 public:
  using message = google::protobuf::Empty;
  static constexpr duration run_time = std::chrono::seconds(30);

  drawn_system(const simulation_options& options, const std::vector<module_definition>& modules)
      : world(options),
        random_(options.seed),
        nodes_(1 + random_.below(3)),
        plans_(5 + random_.below(26)) {
    for (std::size_t index = 0; index < plans_.size(); ++index) plan_service(index);
    plans_[random_.below(plans_.size())].errors = 0.05 * random_.uniform();
    cluster_simulation cluster(world, 0, {});
    for (std::size_t node = 0; node < nodes_; ++node)
      cluster.add_node(fmt::format("n{}", node + 1),
                       std::bind_front(&drawn_system::install, this, node), modules);
    world.load(cluster.service<message, message>("n1", name_of(0)),
               {.rate = 20,
                .request = [](rng&) { return message(); },
                .on_response =
                    [this](const message&, const result<message>& response) {
                      responses.push_back(response ? errc::none : response.error().code);
                    }});
  }

  /// Returns the service and the kind of the fault. It may be in the same service as an earlier one.
  std::pair<std::string, std::string> inject_fault() {
    const std::size_t index = random_.below(plans_.size());
    const int from = random_.between(8, 20);
    const int lasts = random_.between(4, 10);
    const int percent = random_.between(20, 100);
    const std::vector<std::pair<std::string, std::string>> kinds{
        {"errors", ""},
        {"hang", ""},
        {"crash", fmt::format(", share: {}%", percent)},
        {"cpu_spike", fmt::format(", factor: {}", random_.between(10, 100))},
        {"latency", fmt::format(", delay: {}ms", random_.between(30, 500))}};
    const auto& [kind, settings] = kinds[random_.below(kinds.size())];
    if (kind == "errors") {
      world.at(std::chrono::seconds(from), [=, this] { plans_[index].errors += percent / 100.0; });
      world.at(std::chrono::seconds(from + lasts),
               [=, this] { plans_[index].errors -= percent / 100.0; });
    } else {
      world.inject(kind,
                   fmt::format("name: fault{}, target: '*/{}/workers/*', from: {}s, lasts: {}s{}",
                               ++faults_, name_of(index), from, lasts, settings));
    }
    return {name_of(index), kind};
  }

  simulation world;
  std::vector<errc> responses;

 private:
  struct service_plan {
    std::vector<std::size_t> callees;
    std::size_t node = 0;
    duration cost{0};
    double errors = 0;
    double use = 1;  // the probability that a caller needs it
    bool is_parallel = false;
    bool is_optional = false;  // Callers wait for 300 ms, and do without it.
  };

  struct worker {
    const std::vector<service_plan>* plans;
    std::size_t index;
    std::vector<service<message, message>> services;

    [[nodiscard]] task<message> call(std::size_t callee) const {
      const message request;
      if (!(*plans)[callee].is_optional) co_return co_await services[callee].call(request);
      static_cast<void>(
          co_await services[callee].call(request).within(std::chrono::milliseconds(300)));
      co_return request;
    }

    task<message> operator()(const message& request, call_context& context) const {
      const service_plan& plan = (*plans)[index];
      rng& random = context.random();
      const duration cost = plan.cost / 2 + random.exponential(plan.cost / 2);
      context.simulated_cost(random.chance(0.01) ? 10 * cost : cost);
      if (random.chance(plan.errors)) co_return error{errc::internal, "a defect"};
      std::vector<task<message>> calls;
      for (const std::size_t callee : plan.callees) {
        if (random.chance((*plans)[callee].use)) calls.push_back(call(callee));
      }
      std::vector<result<message>> results;
      if (plan.is_parallel) results = co_await when_all(std::exchange(calls, {}));
      for (task<message>& next : calls) {
        const result<message> response = co_await std::move(next);
        if (!response) co_return response;
      }
      const auto failed = std::ranges::find_if(results, [](const auto& each) { return !each; });
      if (failed != results.end()) co_return *failed;
      co_return request;
    }
  };

  static std::string name_of(std::size_t index) { return fmt::format("s{}", index); }

  void plan_service(std::size_t index) {
    plans_[index] = {
        .callees = {},
        .node = random_.below(nodes_),
        .cost = std::chrono::microseconds(std::lround(500 * std::pow(20, random_.uniform()))),
        .errors = 0.005 * random_.uniform(),
        .use = random_.chance(0.3) ? 0.5 : 1,
        .is_parallel = random_.chance(0.5),
        .is_optional = random_.chance(0.15)};
    if (index == 0) return;
    plans_[random_.below(index)].callees.push_back(index);
    if (random_.chance(0.15)) plans_[random_.below(index)].callees.push_back(index);
  }

  void install(std::size_t node, group& services, cluster_handle& cluster) const {
    worker next{&plans_, 0, {}};
    for (std::size_t index = 0; index < plans_.size(); ++index)
      next.services.push_back(cluster.service<message, message>(name_of(index)));
    for (; next.index < plans_.size(); ++next.index) {
      if (plans_[next.index].node == node)
        services.add_function(name_of(next.index), next, {.workers = 2});
    }
  }

  rng random_;
  std::size_t nodes_;
  std::vector<service_plan> plans_;
  int faults_ = 0;
};

}  // namespace troupe::tracing
