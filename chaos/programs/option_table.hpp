#pragma once

#include <troupe/pipeline.hpp>
#include <troupe/topic.hpp>

#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

/// All options around one service. tests/chaos/programs/undrawn_options.txt lists those that are never drawn.
struct all_options {
  service_options service;
  keyed_options keys;
  call_options calls;
  topic_options topic;
  subscription_options subscription;
  pipeline_options pipeline;
  stage_options stage;
};

/// Adds options that belong together, and that serve a light load.
void draw_options(service_plan& plan, rng& random);
/// The same for options that came later. They are drawn last, so that a seed keeps the rest of its program.
void draw_later_options(service_plan& plan, rng& random);
/// For an `actor_plan`, whose burst may exceed these limits.
void draw_actor_options(service_plan& plan, rng& random);
/// It has no effect unless the service has stored keys.
void draw_commit_options(service_plan& plan, rng& random);

[[nodiscard]] all_options options_of(const service_plan& plan);
/// How often a call of one of the program's services may run on one node. All their entities have `save`.
[[nodiscard]] std::uint32_t attempts_of(const service_plan& plan);

}  // namespace troupe::chaos::programs
