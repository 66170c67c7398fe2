// Plays the pipeline of docs/examples/scoring.hpp on three nodes, with drawn crashes and partitions.
// TROUPE_PIPELINE_SEEDS is the number of seeds.

#include <troupe/cluster_simulation.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/number_text.hpp>

#include <gtest/gtest.h>

#include <cstdlib>
#include <set>

#include <scoring.hpp>

#include "tests/support/without_general_rules.hpp"

namespace troupe::pipeline_tests {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t bound = pipeline_options().max_items;

constexpr std::uint64_t keys = 23;

// The keyed stage rejects a payment without a key.
bool has_key(std::uint64_t offset) { return offset % 50 != 0; }

/// The topics of one node, which outlast its crashes. Each record is known by its offset.
struct topics {
  simulation* world = nullptr;
  std::uint64_t size = 0;
  std::set<std::uint64_t> acknowledged = {};
  std::set<std::uint64_t> stored = {};
  std::set<std::uint64_t> dead = {};
  std::uint64_t max_under_way = 0;

  [[nodiscard]] bool has_arrived(std::uint64_t offset) const {
    return stored.contains(offset) || dead.contains(offset);
  }
  /// An item may come again, but never before the one that precedes it in its key.
  void store(std::uint64_t offset) {
    const std::uint64_t gap = offset < keys || has_key(offset - keys) ? keys : 2 * keys;
    if (offset >= gap && !has_arrived(offset - gap))
      world->violate("no first delivery overtakes an item of its key");
    stored.insert(offset);
  }
};

/// Like a consumer of Kafka, it begins at the first gap. Its dead letters take a while.
class payments_reader final : public pipeline_source<amount> {
 public:
  payments_reader(topics& shared, const worker_context& worker)
      : topics_(shared), timers_(worker.timers) {
    while (topics_.acknowledged.contains(next_)) ++next_;
  }

  void read(source_output<amount>& output) override {
    for (; next_ < topics_.size && output.credit() > 0; ++next_) {
      amount paid;
      paid.set_value(static_cast<double>(next_));
      output.push(paid, {.key = has_key(next_) ? std::to_string(next_ % keys) : "",
                         .origin = {.offset = next_}});
      topics_.max_under_way = std::max(topics_.max_under_way, ++under_way_);
      if (under_way_ > bound) topics_.world->violate("the items under way never exceed the bound");
    }
  }
  bool reject(const item_info& info, const error& /*reason*/, const write_receipt& done) override {
    timers_.after(100ms, [this, offset = info.origin.offset, done](call_context&) {
      topics_.dead.insert(offset);
      done();
    });
    return true;
  }
  void acknowledge(std::span<const item_origin> items) override {
    for (const item_origin& item : items) {
      if (!topics_.has_arrived(item.offset))
        topics_.world->violate("an acknowledged item is in the sink or the dead letters");
      topics_.acknowledged.insert(item.offset);
      --under_way_;
    }
  }

 private:
  topics& topics_;
  worker_timers timers_;
  std::uint64_t next_ = 0;
  std::uint64_t under_way_ = 0;
};

/// Stores an item after a while. By chance it throws, fails, rejects the item, or loses the item or its receipt.
class risks_writer final : public pipeline_sink<std::string> {
 public:
  risks_writer(topics& shared, const worker_context& worker)
      : topics_(shared), timers_(worker.timers), random_(worker.seed + worker.incarnation) {}

  void write(const std::string& /*risk*/, const item_info& info, write_receipt done) override {
    const std::uint64_t percentile = random_.below(100);
    if (percentile == 0) throw std::runtime_error("the client has a bug");
    if (percentile == 1) return;
    if (percentile == 2) return done({errc::bad_input, "the broker rejects it"});
    timers_.after(std::chrono::milliseconds(random_.below(20)), [this, info, done,
                                                                 percentile](call_context&) {
      if (percentile >= 90) return done({errc::unavailable, "the broker is away"});
      if (std::exchange(latest_[info.key], info.origin.offset) > info.origin.offset)
        topics_.world->violate("the order of each key holds within one start of the sink");
      topics_.store(info.origin.offset);
      if (percentile != 3) done();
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
    const auto read = [&own](pipeline_context& context) {
      return std::make_unique<payments_reader>(own, context.worker);
    };
    const auto write = [&own](pipeline_context& context) {
      return std::make_unique<risks_writer>(own, context.worker);
    };
    install_scoring(host, cluster, {.make = read, .poll_period = 50ms},
                    {.make = write, .write_deadline = 100ms});
  };
}

bool has_canary_calls(simulation& world) {
  const auto page = world.request("n1", {.path = "/metrics"});
  const std::string calls = R"(troupe_version_requests_total{service="model",version="2.0"} )";
  const std::size_t found = page ? page->body.find(calls) : std::string::npos;
  return found != std::string::npos && page->body[found + calls.size()] != '0';
}

/// Each run has the first four faults. All are over after 15 s.
void inject_drawn_faults(simulation& world, rng& random) {
  const auto any_of = [&](const std::vector<std::string>& words) {
    return words[random.below(words.size())];
  };
  const auto time = [&](std::uint64_t min_ms, std::uint64_t max_ms) {
    return std::to_string(min_ms + random.below(max_ms - min_ms)) + "ms";
  };
  const auto inject = [&](const std::string& fault, std::initializer_list<std::string> settings) {
    std::string text = "until: 12s, from: " + time(0, 7000);
    for (const std::string& part : settings) text += part;
    world.inject(fault, text);
  };
  const std::vector<std::string> nodes{"'n1/*'", "'n2/*'", "'n3/*'"};
  const std::vector<std::string> stages{"'*/model*/workers/*'", "'*/model*/router'",
                                        "'*/accounts/*'"};
  inject("crash",
         {", name: model, target: '*/model*/workers/*', share: ", any_of({"1%", "2%", "5%"})});
  inject("crash",
         {", name: flow, how: kill, target: '*/services/scoring', every: ", time(500, 4000)});
  inject("partition",
         {", how: ", any_of({"alone", "halves", "one_way"}), ", lasts: ", time(500, 6000)});
  inject("node_crash", {", target: ", any_of(nodes), ", how: ", any_of({"kill", "stop"}),
                        ", down: ", time(100, 3000)});
  if (random.below(3) == 0)
    inject("crash", {", name: extra_crash, how: kill, target: ", any_of(stages),
                     ", every: ", time(700, 3000)});
  if (random.below(3) == 0)
    inject("latency", {", name: extra_latency, share: 20%, target: ", any_of(stages)});
  if (random.below(3) == 0)
    inject("pause", {", name: extra_pause, target: ", any_of(nodes), ", lasts: ", time(100, 3000)});
}

/// What has happened in at least one run.
struct coverage {
  bool reached_bound = false;
  bool called_canary = false;
};

simulation_report play_scoring(coverage& seen, const simulation_options& run) {
  constexpr duration whole_time = 40s;
  std::map<std::string, topics> nodes{{"n1", {}}, {"n2", {}}, {"n3", {}}};
  simulation world(without_general_rules(run));
  cluster_simulation cluster(world, 0, {});
  for (auto& [name, own] : nodes) {
    own.world = &world;
    cluster.add_node(name, scoring_with(own), {rollouts_module()});
  }
  EXPECT_FALSE(world.find_module<rollouts_handle>("n1").start("model", {"2.0"}));
  rng random(run.seed);
  inject_drawn_faults(world, random);
  topics& flooded = nodes["n" + std::to_string(1 + random.below(3))];
  world.at(std::chrono::milliseconds(random.below(9000)), [&] { flooded.size += bound + 200; });
  for (int step = 0; step < 20; ++step) {
    world.at(step * 500ms, [&] {
      for (auto& entry : nodes) entry.second.size += 20;
    });
  }
  const auto in_all = [&](const auto& holds) {
    return run.max_time < whole_time ||
           std::ranges::all_of(nodes, holds, &decltype(nodes)::value_type::second);
  };
  world.require("all items are acknowledged", [&] {
    seen.called_canary = seen.called_canary || has_canary_calls(world);
    return in_all([](const topics& own) { return own.acknowledged.size() == own.size; });
  });
  world.require("nine of ten items are in the sink, and none without a key", [&] {
    return in_all([](const topics& own) {
      return own.stored.size() >= own.size * 9 / 10 && std::ranges::all_of(own.stored, has_key);
    });
  });
  simulation_report report = world.run(whole_time);
  seen.reached_bound = seen.reached_bound || flooded.max_under_way == bound;
  std::erase_if(report.faults, [](const auto& fault) {
    return fault.first.starts_with("extra") && fault.second == 0;
  });
  return report;
}

TEST(pipeline_faults, lose_no_item_and_break_neither_the_order_nor_the_bound) {
  const char* const seeds = std::getenv("TROUPE_PIPELINE_SEEDS");
  coverage seen;
  const exploration found =
      explore(seeds != nullptr ? parse_number<std::uint64_t>(seeds).value() : 2,
              std::bind_front(play_scoring, std::ref(seen)));
  std::cout << found;
  ASSERT_TRUE(found.passed());
  EXPECT_TRUE(found.runs == 1 || (seen.reached_bound && seen.called_canary));
}

}  // namespace
}  // namespace troupe::pipeline_tests
