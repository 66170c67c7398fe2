#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "chaos/discovery/drills/node_session.hpp"
#include "chaos/discovery/workload.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"

namespace troupe::chaos {

/// For each seed, starts a simulated node of discovery with this `config` of a scenario, and calls `play`.
inline void on_idle_nodes(std::uint64_t seeds, const std::string& config,
                          const std::function<void(node_session&)>& play) {
  const auto read = read_scenario("config: " + config, "test.yaml", {discovery_workload()});
  ASSERT_TRUE(read) << read.error().text;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    simulated_discovery world({.seed = seed, .settings = simulated_node_options(*read)});
    world.start();
    seeded_rng random(seed, "operator");
    {
      node_session node(world, 1, random, "test");
      node.wait(1min);
      EXPECT_NO_THROW(play(node)) << "seed " << seed;
    }
    world.stop();
  }
}

/// Collects the lines that a node logs while it exists.
class log_watch {
 public:
  explicit log_watch(const node_session& node)
      : disk_(dynamic_cast<modelled_disk&>(node.node().disk())), previous_(disk_.on_line) {
    disk_.on_line = [this](log_level level, std::string_view event,
                           std::span<const log_field> fields) {
      previous_(level, event, fields);
      auto& text = lines_[std::string(event)];
      text += level >= log_level::warn ? "!" : "";
      for (const auto& field : fields) text += concat({field.key, "=", field.value, " "});
      text += ";";
    };
  }
  ~log_watch() { disk_.on_line = previous_; }
  log_watch(const log_watch&) = delete;
  log_watch& operator=(const log_watch&) = delete;

  /// Returns the new lines of this event as "key=value key=value ;". Warnings and errors begin with "!".
  std::string take(const std::string& event) { return std::exchange(lines_[event], {}); }

 private:
  modelled_disk& disk_;
  const decltype(modelled_disk::on_line) previous_;
  std::map<std::string, std::string> lines_;  // by event
};

}  // namespace troupe::chaos
