#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "chaos/discovery/model/answer_check.hpp"
#include "chaos/discovery/model/contents.hpp"
#include "chaos/discovery/world/discovery_load.hpp"
#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/engine/runner/run.hpp"
#include "chaos/engine/runner/workload_run.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// The clients of a scenario. They send requests in an open loop with exponentially distributed
/// intervals, and record the answers.
class clients : public workload_run {
 public:
  clients(world& world, discovery_nodes& nodes, const scenario& scenario,
          const run_options& options)
      : world_(world),
        nodes_(nodes),
        scenario_(scenario),
        options_(options),
        load_(scenario.load),
        contents_(make_contents(load_.contents, options.seed)),
        answer_check_(
            contents_,
            {.complete =
                 world.clock().is_virtual() && !scenario.has_fault({"byzantine", "corruption"}),
             .clocks_agree = !scenario.has_fault({"clock_jump", "clock_skew", "store_garbage"})}),
        rng_(options.seed, "load"),
        variation_rng_(options.seed, "variation") {}

  void start_load() override;
  void stop_load() override { stopped_ = true; }
  void measure(run_measurements& measurements) override;

 private:
  void schedule_next(double rate_factor = 1);
  void send_request(request_record next);
  [[nodiscard]] request_record random_request();
  void vary(discovery_request& request, bool is_strict);
  void on_outcome(std::size_t index, const discovery_request& request,
                  const discovery_outcome& outcome, time_point time);

  world& world_;
  discovery_nodes& nodes_;
  const scenario& scenario_;
  const run_options& options_;
  const discovery_load load_;
  const std::vector<traffic_group_ptr> contents_;
  answer_check answer_check_;
  seeded_rng rng_;
  seeded_rng variation_rng_;
  time_point next_request_;  // intended time of the next request
  bool stopped_ = false;
  // The world outlives its clients. Callbacks check whether this still exists.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace troupe::chaos
