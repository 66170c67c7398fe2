#pragma once

#include <troupe/cluster_simulation.hpp>

#include "chaos/programs/interpreter.hpp"

namespace troupe::chaos::programs {

/// All callers of a run. Each call goes to a random node, as behind a load balancer.
class drawn_callers {
 public:
  drawn_callers(troupe::simulation& world, run_state& run)
      : world_(world), run_(run), random_(run.played.seed) {}

  // These two are for the time before the run.
  void add_load(const load_plan& load);
  void add_trouble(std::size_t index);

  /// Blocks, and may be tried several times.
  [[nodiscard]] result<Applied> read_state(std::size_t index, const std::string& key) const;
  [[nodiscard]] bool has_one_response_each() const;

 private:
  class steady_client;
  using callback = std::function<void(result<Applied>)>;

  [[nodiscard]] Work make_work(std::size_t root, std::uint32_t caller, std::uint32_t keys);
  [[nodiscard]] service<Work, Applied> handle(std::uint32_t node, std::size_t index,
                                              const std::string& key) const;
  void call(const Work& work, duration max_time, call_attributes attributes, trace_id trace,
            const callback& done);

  troupe::simulation& world_;
  run_state& run_;
  rng random_;
  std::uint64_t requests_ = 0;
  std::vector<std::uint32_t> responses_;  // by call
};

}  // namespace troupe::chaos::programs
