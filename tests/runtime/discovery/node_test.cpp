#include <troupe/discovery.hpp>

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <future>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "runtime/node/health.hpp"
#include "tests/runtime/discovery/node_requests.hpp"
#include "tests/support/paths.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

TEST(node, finds_format_parse_and_validity_of_unknown_traffic) {
  discovery_node runtime(quiet());
  const auto answer = runtime.discover(request_for(bench::dns_like(100, 7))).wait();
  const auto& result = result_in(answer);
  ASSERT_NE(result.found.stats, nullptr);
  ASSERT_NE(result.found.grammar, nullptr);
  ASSERT_NE(result.found.parse, nullptr);
  ASSERT_NE(result.found.validity, nullptr);
  EXPECT_EQ(result.found.stats->messages, 100U);
  EXPECT_GE(result.found.parse->parsed, 95U);
  EXPECT_TRUE(result.in_time);
  EXPECT_EQ(result.stages.size(), all_stages.size());
}

std::string start_error_of(const options& settings) {
  try {
    discovery_node runtime(settings);
  } catch (const std::runtime_error& error) {
    return error.what();
  }
  return "started";
}

TEST(node, does_not_start_without_its_grammar_model_and_names_key_and_file) {
  auto settings = quiet();
  settings.models.grammar = "no_such.model";
  EXPECT_EQ(start_error_of(settings), "models.grammar: " + settings.config_folder +
                                          "/models/no_such.model: cannot open the grammar model");
  settings.models.grammar = source_path("config/models/classifier.model");
  EXPECT_NE(start_error_of(settings).find("models.grammar: " + source_path()), std::string::npos);
  settings.models.grammar.clear();
  EXPECT_TRUE(start_error_of(settings).starts_with("models.grammar: no grammar model"));
  settings = quiet();
  settings.config_folder.clear();
  EXPECT_TRUE(start_error_of(settings).starts_with("models.grammar: no grammar model"));
}

TEST(node, another_grammar_model_changes_the_model_version) {
  auto settings = quiet();
  const auto before = configured_node_parts(settings).model_version;
  EXPECT_EQ(configured_node_parts(settings).model_version, before);
  auto model = *test::shipped_grammar();
  model.fields.back().weights[3] += 0.001F;  // the name of the model stays the same
  settings.models.grammar = testing::TempDir() + std::to_string(getpid()) + "_grammar.model";
  std::ofstream(settings.models.grammar) << grammar::encode_grammar_model(model);
  EXPECT_NE(configured_node_parts(settings).model_version, before);
}

TEST(node, without_a_classifier_model_only_that_stage_fails) {
  discovery_node runtime(quiet());
  const auto answer = runtime.discover(request_for(bench::dns_like(20, 7))).wait();
  const auto& classifier = result_in(answer).stages[static_cast<std::size_t>(stage_id::classifier)];
  EXPECT_EQ(classifier.state, outcome::failed);
  EXPECT_NE(classifier.reason.find("no classifier model"), std::string::npos);
  EXPECT_TRUE(result_in(answer).partial);
}

TEST(node, the_same_input_seed_and_versions_give_the_same_findings) {
  const auto input = bench::records(80, 60, 3);
  const auto once = [&] {
    discovery_node runtime(quiet());
    return runtime.discover(request_for(input)).wait();
  };
  const auto first = once();
  const auto second = once();
  EXPECT_EQ(*result_in(first).found.grammar, *result_in(second).found.grammar);
  EXPECT_EQ(*result_in(first).found.stats, *result_in(second).found.stats);
}

TEST(node, rejects_a_request_without_traffic_and_one_without_time) {
  discovery_node runtime(quiet());
  const auto empty = runtime.discover(request_for(nullptr)).wait();
  EXPECT_EQ(empty.error().code, errc::bad_input);
  const auto expired = runtime.discover(request_for(bench::dns_like(2, 1), 0ns)).wait();
  EXPECT_EQ(expired.error().code, errc::deadline_exceeded);
}

TEST(node, a_complete_answer_is_served_from_the_cache_with_the_new_request_id) {
  auto working = worker::make_stage_table(nullptr, test::shipped_grammar());
  working[static_cast<std::size_t>(stage_id::classifier)] = [](const worker::stage_input&,
                                                               findings& found, bool&) -> error {
    found.protocol = std::make_shared<classification>();
    return {};
  };
  detail::discovery_core runtime(
      quiet(), {.stages = std::make_shared<const worker::stage_table>(std::move(working)),
                .model_version = 0,
                .model_note = {}});
  const auto input = bench::dns_like(20, 7);
  const auto first = discover(runtime, request_for(input));
  ASSERT_FALSE(result_in(first).partial);
  auto again = request_for(input);
  again.id = {77};
  const auto second = discover(runtime, again);
  EXPECT_TRUE(result_in(second).from_cache);
  EXPECT_EQ(result_in(second).id, request_id{77});
  EXPECT_EQ(result_in(second).found.grammar, result_in(first).found.grammar);
  again.use_cache = false;
  EXPECT_FALSE(result_in(discover(runtime, again)).from_cache);
}

TEST(node, only_workers_with_a_thread_of_their_own_get_the_configured_priority) {
  const auto nice_level_with = [](duration pool_cost) {
    std::atomic<int> level = 0;
    const auto record_level = [&](const worker::stage_input&, findings&, bool&) -> error {
      level = getpriority(PRIO_PROCESS, 0);  // On Linux, this is the level of the calling thread.
      return {errc::statistics_failed, "no later stage is needed"};
    };
    auto settings = quiet();
    settings.compute.priority = "nice";
    settings.compute.pool_cost = pool_cost;
    detail::discovery_core runtime(settings, parts_with(stage_id::statistics, record_level));
    std::ignore = discover(runtime, request_for(bench::dns_like(5, 7)));
    return level.load();
  };
  EXPECT_EQ(nice_level_with(0s), 19);
  EXPECT_EQ(nice_level_with(1h), getpriority(PRIO_PROCESS, 0));
}

TEST(node, a_hanging_stage_costs_only_its_own_result) {
  auto hanging = [](const worker::stage_input& input, findings&, bool&) -> error {
    while (!input.context.stop.stop_requested()) std::this_thread::yield();
    return {errc::grammar_failed, "was stopped"};
  };
  detail::discovery_core runtime(quiet(), parts_with(stage_id::grammar, hanging));
  const auto answer = discover(runtime, request_for(bench::dns_like(100, 7), 2s));
  EXPECT_NE(result_in(answer).found.stats, nullptr);
  EXPECT_TRUE(result_in(answer).partial);
  EXPECT_NE(result_in(answer).stages[static_cast<std::size_t>(stage_id::grammar)].state,
            outcome::done);
}

TEST(node, a_request_that_kills_its_worker_twice_is_poisoned_and_the_next_one_is_served) {
  auto picky = [](const worker::stage_input& input, findings& found, bool&) -> error {
    if (input.traffic.messages.size() == 13) throw std::runtime_error("thirteen");
    found.stats = std::make_shared<traffic_statistics>();
    return {};
  };
  detail::discovery_core runtime(quiet(), parts_with(stage_id::statistics, picky));
  auto deadly = request_for(bench::dns_like(13, 7));
  deadly.only_stages = {stage_id::statistics};
  const auto answer = discover(runtime, deadly);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, errc::poisoned);
  auto harmless = request_for(bench::dns_like(14, 7));
  harmless.only_stages = {stage_id::statistics};
  EXPECT_FALSE(result_in(discover(runtime, harmless)).partial);
  std::uint64_t restarts = 0;
  for (const auto& entry : runtime.snapshot().entries) restarts += entry.restarts;
  EXPECT_EQ(restarts, 2U);
}

TEST(node, its_snapshot_shows_the_tree_in_start_order_with_everything_running) {
  discovery_node runtime(quiet());
  const auto tree = runtime.snapshot();
  std::set<std::string> paths;
  for (const auto& entry : tree.entries) {
    EXPECT_TRUE(entry.running) << entry.path;
    EXPECT_EQ(entry.incarnation, 1U) << entry.path;
    paths.insert(entry.path);
  }
  for (const auto* path : {"sla/deadlines", "cache/shard-1", "compute/grammar/router",
                           "compute/grammar/workers/pool-1", "gateway/entrance",
                           "gateway/coordinators/coordinator-1"}) {
    EXPECT_TRUE(paths.contains(path)) << path;
  }
}

TEST(node, its_metrics_count_its_answers) {
  discovery_node runtime(quiet());
  for (int i = 0; i < 3; ++i) {
    static_cast<void>(runtime.discover(request_for(bench::dns_like(10, 7))).wait());
  }
  runtime.stop();
  const auto text = runtime.metrics_text();
  EXPECT_NE(text.find("troupe_requests_total{outcome=\"partial\"} 3"), std::string::npos) << text;
}

TEST(node, an_input_that_was_poisonous_twice_kills_no_further_workers) {
  auto deadly = [](const worker::stage_input&, findings&, bool&) -> error {
    throw std::runtime_error("always");
  };
  detail::discovery_core runtime(quiet(), parts_with(stage_id::statistics, deadly));
  auto request = request_for(bench::dns_like(13, 7));
  request.only_stages = {stage_id::statistics};
  const auto deaths = [&] {
    std::uint64_t restarts = 0;
    for (const auto& entry : runtime.snapshot().entries) restarts += entry.restarts;
    return restarts;
  };
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(discover(runtime, request).error().code, errc::poisoned);
  }
  const auto first = deaths();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(discover(runtime, request).error().code, errc::poisoned);
  }
  EXPECT_EQ(deaths(), first);
  EXPECT_TRUE(runtime.live());
  const auto text = runtime.metrics_text();
  EXPECT_NE(text.find("troupe_router_jobs_total{outcome=\"quarantined\",router=\"statistics\"} 20"),
            std::string::npos)
      << text;
}

TEST(node, is_neither_ready_nor_live_after_its_tree_gave_up_and_answers_every_request) {
  auto settings = quiet();
  settings.supervision.max_restarts = 0;
  settings.supervision.root_max_restarts = 0;
  auto deadly = [](const worker::stage_input&, findings&, bool&) -> error {
    throw std::runtime_error("always");
  };
  detail::discovery_core runtime(settings, parts_with(stage_id::statistics, deadly));
  EXPECT_TRUE(runtime.live());
  const auto answer = discover(runtime, request_for(bench::dns_like(13, 7)));
  EXPECT_FALSE(answer);
  while (runtime.live()) std::this_thread::yield();
  EXPECT_FALSE(runtime.ready());
  const auto later = discover(runtime, request_for(bench::dns_like(13, 7)));
  EXPECT_EQ(later.error().code, errc::unavailable);
  EXPECT_EQ(overall(runtime.health_report()), health::unhealthy);
}

TEST(node, a_callback_that_throws_does_not_affect_the_node) {
  detail::discovery_core runtime(quiet(), parts_with(stage_id::classifier, {}));
  auto request = request_for(bench::dns_like(10, 7));
  request.only_stages = {stage_id::statistics};
  runtime.discover(request, [](const discovery_outcome&) { throw std::runtime_error("mine"); });
  runtime.discover(request_for(nullptr),
                   [](const discovery_outcome&) { throw std::runtime_error("mine"); });
  EXPECT_FALSE(result_in(discover(runtime, request)).partial);
  EXPECT_TRUE(runtime.live());
}

TEST(node, two_nodes_generate_different_request_ids) {
  const auto names = [](std::uint64_t boot) {
    auto parts = parts_with(stage_id::classifier, {});
    parts.boot = boot;
    detail::discovery_core runtime(quiet(), std::move(parts));
    auto request = request_for(bench::dns_like(10, 7));
    request.only_stages = {stage_id::statistics};
    const auto answer = discover(runtime, request);
    return std::pair{result_in(answer).id, result_in(answer).trace};
  };
  const auto [first_id, first_trace] = names(1);
  const auto [second_id, second_trace] = names(2);
  EXPECT_NE(first_id, second_id);
  EXPECT_NE(first_trace, second_trace);
  EXPECT_LT(std::max(first_id.value, second_id.value), 1ULL << 53U);
}

/// Forwards messages to an actor and counts them.
class counting_seam : public caf::monitorable_actor {
 public:
  counting_seam(caf::actor_config& config, caf::strong_actor_ptr target,
                std::shared_ptr<std::atomic<int>> passed)
      : caf::monitorable_actor(config), target_(std::move(target)), passed_(std::move(passed)) {}

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    ++*passed_;
    target_->enqueue(std::move(element), unit);
  }
  void attach(caf::attachable_ptr attachable) override {
    target_->get()->attach(std::move(attachable));
  }
  std::size_t detach(const caf::attachable::token& token) override {
    return target_->get()->detach(token);
  }
  std::set<std::string> message_types() const override { return target_->get()->message_types(); }

 private:
  caf::strong_actor_ptr target_;
  std::shared_ptr<std::atomic<int>> passed_;
};

TEST(node, every_published_handle_is_decorated) {
  auto parts = parts_with(stage_id::classifier, {});
  const auto lock = std::make_shared<std::mutex>();
  const auto passed = std::make_shared<std::map<std::string, std::shared_ptr<std::atomic<int>>>>();
  parts.decorate = [=](const std::string& path, const caf::actor& real) {
    const std::lock_guard hold(*lock);
    auto& count = (*passed)[path];
    if (!count) count = std::make_shared<std::atomic<int>>();
    auto& system = real.home_system();
    caf::actor_config config;
    return caf::make_actor<counting_seam, caf::actor>(
        system.next_actor_id(), system.node(), &system, config,
        caf::actor_cast<caf::strong_actor_ptr>(real), count);
  };
  detail::discovery_core runtime(quiet(), std::move(parts));
  auto request = request_for(bench::dns_like(10, 7));
  request.only_stages = {stage_id::statistics};
  EXPECT_FALSE(result_in(discover(runtime, request)).partial);
  runtime.stop();
  const auto through = [&](const std::string& path) {
    const auto found = passed->find(path);
    return found == passed->end() ? -1 : found->second->load();
  };
  for (const auto* path :
       {"sla/deadlines", "cache/shard-1", "compute/statistics/router", "gateway/router",
        "gateway/coordinators/coordinator-1", "gateway/entrance"}) {
    EXPECT_GE(through(path), path == std::string("sla/deadlines") ? 0 : 1) << path;
  }
  EXPECT_GE(through("compute/statistics/workers/pool-1") +
                through("compute/statistics/workers/detached-1"),
            1);
}

}  // namespace
}  // namespace troupe::detail
