// Plays the pipeline of docs/examples/scoring.hpp on three nodes, with crashes and partitions.

#include <troupe/cluster_simulation.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>

#include <gtest/gtest.h>

#include <set>

#include <scoring.hpp>

namespace troupe::pipeline_tests {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t bound = pipeline_options().max_items;

/// The topics of one node, which outlast its crashes. Each record is known by its offset.
struct topics {
  simulation* world = nullptr;
  std::uint64_t size = 0;
  std::set<std::uint64_t> acknowledged = {};
  std::set<std::uint64_t> stored = {};
  std::set<std::uint64_t> dead = {};
  std::uint64_t max_under_way = 0;
};

/// Like a consumer of Kafka, it begins at the first gap.
class payments_reader final : public pipeline_source<amount> {
 public:
  explicit payments_reader(topics& shared) : topics_(shared) {
    while (topics_.acknowledged.contains(next_)) ++next_;
  }

  void read(source_output<amount>& output) override {
    for (; next_ < topics_.size && output.credit() > 0; ++next_) {
      amount paid;
      paid.set_value(static_cast<double>(next_));
      // The keyed stage rejects a payment without a key.
      const std::string key = next_ % 50 == 0 ? "" : std::to_string(next_ % 23);
      output.push(paid, {.key = key, .origin = {.offset = next_}});
      topics_.max_under_way = std::max(topics_.max_under_way, ++under_way_);
    }
  }
  bool reject(const item_info& info, const error& /*reason*/, const write_receipt& done) override {
    topics_.dead.insert(info.origin.offset);
    done();
    return true;
  }
  void acknowledge(std::span<const item_origin> items) override {
    for (const item_origin& item : items) {
      if (!topics_.stored.contains(item.offset) && !topics_.dead.contains(item.offset))
        topics_.world->violate("an acknowledged item is in the sink or the dead letters");
      topics_.acknowledged.insert(item.offset);
      --under_way_;
    }
  }

 private:
  topics& topics_;
  std::uint64_t next_ = 0;
  std::uint64_t under_way_ = 0;
};

/// Stores an item after a while, or fails.
class risks_writer final : public pipeline_sink<std::string> {
 public:
  risks_writer(topics& shared, const worker_context& worker)
      : topics_(shared), timers_(worker.timers), random_(worker.seed + worker.incarnation) {}

  void write(const std::string& /*risk*/, const item_info& info, write_receipt done) override {
    timers_.after(std::chrono::milliseconds(random_.below(20)), [this, info, done](call_context&) {
      if (random_.below(10) == 0) return done({errc::unavailable, "the broker is away"});
      if (std::exchange(latest_[info.key], info.origin.offset) >= info.origin.offset)
        topics_.world->violate("the order of each key holds");
      topics_.stored.insert(info.origin.offset);
      done();
    });
  }

 private:
  topics& topics_;
  worker_timers timers_;
  rng random_;
  std::map<std::string, std::uint64_t> latest_;
};

cluster_simulation::installer scoring_with(topics& own) {
  return [&own](group& host, cluster_handle& cluster) {
    install_scoring(
        host, cluster,
        {.make = [&own](pipeline_context&) { return std::make_unique<payments_reader>(own); },
         .poll_period = 50ms},
        {[&own](pipeline_context& context) {
          return std::make_unique<risks_writer>(own, context.worker);
        }});
  };
}

bool has_canary_calls(simulation& world) {
  const auto page = world.request("n1", {.path = "/metrics"});
  const std::string calls = R"(troupe_version_requests_total{service="model",version="2.0"} )";
  const std::size_t found = page ? page->body.find(calls) : std::string::npos;
  return found != std::string::npos && page->body[found + calls.size()] != '0';
}

simulation_report play_scoring(const simulation_options& run) {
  std::map<std::string, topics> nodes{{"n1", {}}, {"n2", {}}, {"n3", {}}};
  simulation world(run);
  cluster_simulation cluster(world, 0, {});
  for (auto& [name, own] : nodes) {
    own.world = &world;
    cluster.add_node(name, scoring_with(own), {rollouts_module()});
  }
  EXPECT_FALSE(world.find_module<rollouts_handle>("n1").start("model", {"2.0"}));
  world.inject("crash", "share: 1%, lasts: 10s, target: '*/model*/workers/*'");
  world.inject("crash",
               "name: flow, how: kill, every: 3s, lasts: 10s, target: '*/services/scoring'");
  world.inject("partition", "how: alone, from: 2s, lasts: 5s");
  world.inject("node_crash", "target: 'n2/*', from: 8s, down: 1s");
  world.at(1900ms, [&] { nodes["n1"].size += 1500; });
  for (int step = 0; step < 20; ++step) {
    world.at(step * 500ms, [&] {
      for (auto& entry : nodes) entry.second.size += 30;
    });
  }
  const auto in_all = [&](const auto& holds) {
    return run.max_time < 30s ||
           std::ranges::all_of(nodes, holds, &decltype(nodes)::value_type::second);
  };
  world.require("all items are acknowledged", [&] {
    return in_all([](const topics& own) { return own.acknowledged.size() == own.size; });
  });
  // An item that crashes two workers by chance is one, too.
  world.require("the items without a key, and hardly any others, are dead letters", [&] {
    return in_all([](const topics& own) {
      return own.dead.size() >= own.size / 50 && own.dead.size() <= own.size / 50 + 3;
    });
  });
  world.require("the items under way reach the bound and never exceed it", [&] {
    std::uint64_t peak = 0;
    for (const auto& entry : nodes) peak = std::max(peak, entry.second.max_under_way);
    return peak == bound || (peak < bound && (!run.without_faults.empty() || run.max_time < 30s));
  });
  world.require("the canary has calls",
                [&] { return run.max_time < 30s || has_canary_calls(world); });
  return world.run(30s);
}

TEST(pipeline_faults, lose_no_item_and_break_neither_the_order_nor_the_bound) {
  const exploration found = explore(2, play_scoring);
  EXPECT_TRUE(found.passed()) << found;
}

}  // namespace
}  // namespace troupe::pipeline_tests
