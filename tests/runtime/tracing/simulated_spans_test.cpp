#include <gtest/gtest.h>
#include <troupe/module.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tracing.hpp>

#include "actors/modules/tracing/waterfall.hpp"
#include "runtime/modules/tracing/files/trace_file.hpp"
#include "runtime/modules/tracing/node_baseline.hpp"
#include "runtime/modules/tracing/otlp_exporter.hpp"
#include "runtime/modules/tracing/tracing_setup.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"
#include "tests/runtime/tracing/drawn_system.hpp"
#include "tests/support/bare_function.hpp"
#include "tests/support/contains.hpp"

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

/// Without a sampler, nothing is traced at all.
auto outcome_with(std::uint64_t seed, const std::string& sampler) {
  simulation_options options{.seed = seed, .records_traces = false};
  std::vector<module_definition> modules;
  if (!sampler.empty()) {
    options.settings.of<tracing_settings>().sampler = sampler;
    modules.push_back(troupe::tracing_module());
  }
  drawn_system system(options, modules);
  system.world.inject("crash", "share: 5%, target: '*/workers/*'");
  system.world.inject("latency", "share: 5%, delay: 200ms");
  const simulation_report report = system.world.run(4s);
  EXPECT_GT(report.restarts, 0U);
  return std::tuple(report.hash, report.events, system.responses);
}

TEST(simulated_tracing, changes_no_response_and_no_event) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto untraced = outcome_with(seed, "");
    for (const char* sampler : {"all", "none", "random", "errors", "adaptive"})
      EXPECT_EQ(outcome_with(seed, sampler), untraced) << sampler << ", seed " << seed;
  }
}

/// Works for so many milliseconds, and fails for 0.
struct timed_work {
  result<int> operator()(const int& milliseconds, call_context& context) const {
    context.simulated_cost(1ms * milliseconds);
    if (milliseconds == 0) return error{errc::internal, "a defect"};
    return milliseconds;
  }
};

TEST(simulated_tracing, a_broken_rule_is_printed_with_the_trace_of_its_request) {
  simulation world;
  world.load(world.node("shop").add<timed_work>("stock"),
             {.rate = 20,
              .request = [](rng& random) { return random.between(1, 7); },
              .on_response =
                  [&](const int& request, const result<int>&) {
                    if (request == 7) world.violate("nobody orders seven");
                  }});
  const std::string text = testing::PrintToString(world.run(3s));
  EXPECT_TRUE(contains(text, "attempt 1     7 ms")) << text;
}

TEST(simulated_tracing, a_slowdown_that_began_two_hours_ago_is_named_with_its_start) {
  simulation world;
  const auto stock = world.node("shop", {troupe::tracing_module()}).add<timed_work>("stock");
  bool is_slow = false;
  world.at(10min, [&] { is_slow = true; });
  world.load(stock, {.rate = 0.2, .request = [&](rng& random) {
                       return random.between(2, 8) + (is_slow ? 200 : 0);
                     }});
  root_cause found;
  world.at(130min, [&] { found = world.find_module<tracing_handle>("shop").find_cause(15min); });
  const simulation_report report = world.run(131min);
  ASSERT_TRUE(report.passed()) << report;
  ASSERT_TRUE(found.is_known()) << found.summary;
  const suspect& cause = found.suspects[0];
  EXPECT_TRUE(cause.service == "stock" && cause.has_start && !cause.is_over) << found.summary;
  EXPECT_EQ(std::chrono::round<std::chrono::minutes>(cause.last_seen - cause.since), 120min);
}

TEST(a_round_of_the_baseline, needs_only_the_members_that_run_and_have_traces) {
  const cluster_view view{
      .members = {{.name = "slow", .services = {"traces"}},
                  {.name = "plain"},
                  {.name = "lost", .state = member_state::down, .services = {"traces"}}}};
  EXPECT_TRUE(has_silent_member(view, {"slow"}));
  EXPECT_FALSE(has_silent_member(view, {"lost", "plain"}));
}

struct recorded_spans : testing::Test {
  static simulation_options keeping_all() {
    simulation_options out;
    out.settings.of<tracing_settings>().sampler = "all";
    return out;
  }
  std::vector<trace_tree> traces() {
    read = std::move(
        read_trace_bytes(world.find_module<tracing_handle>("shop").export_json(1h))->content);
    return assemble(read.spans);
  }
  void expect_shown(std::string_view part) {
    std::string text;
    for (const trace_tree& tree : traces()) text += waterfall_text(tree);
    EXPECT_TRUE(contains(text, part)) << part << " in\n" << text.substr(0, 3000);
  }

  simulation world{keeping_all()};
  group& shop = world.node("shop", {troupe::tracing_module()});
  span_set read;
};

TEST_F(recorded_spans, show_the_time_in_the_queue_and_the_version) {
  const auto stock = shop.add<timed_work>("stock", {.version = "3.1"});
  stock.call(30, 1s, [](const result<int>&) {});
  ASSERT_TRUE(stock.call(10, 1s));
  expect_shown("queue 30 ms, on shop, version 3.1");
}

TEST_F(recorded_spans, show_hits_and_misses_of_the_cache) {
  const auto stock = shop.add<timed_work>("stock", {.cache = {.time_to_live = 1min}});
  ASSERT_TRUE(stock.call(5, 1s) && stock.call(5, 1s));
  expect_shown("| miss");
  expect_shown("| hit");
}

TEST_F(recorded_spans, show_rejections_and_open_breakers) {
  const auto limited = shop.add<timed_work>("limited", {.rate_limit = {.total = 1}});
  ASSERT_FALSE(limited.call(1, 1s) && limited.call(1, 1s));
  expect_shown("rejected by rate_limit");
  const auto broken = shop.add<timed_work>("broken");
  for (int count = 0; count < 25; ++count) ASSERT_FALSE(broken.call(0, 1s));
  expect_shown("unavailable, breaker open");
}

TEST_F(recorded_spans, show_hedges) {
  const auto stock = shop.add<timed_work>(
      "stock",
      {.workers = 2, .blocking = true, .idempotent = true, .retries = {.hedge_ratio = 0.5}});
  for (int count = 0; count <= 200; ++count) ASSERT_TRUE(stock.call(count < 200 ? 5 : 500, 2s));
  expect_shown("  hedge");
}

struct parallel_work {
  service<int, int> stock;

  [[nodiscard]] task<int> branch(const char* name, int time, call_context& context) const {
    const trace_span own = context.span(name);
    co_await context.sleep(1ms * time);
    co_return co_await stock.call(time);
  }
  task<int> operator()(const int& /*request*/, call_context& context) const {
    const auto both = co_await when_all(branch("left", 2, context), branch("right", 9, context));
    co_return co_await stock.call(*std::get<0>(both));
  }
};

TEST_F(recorded_spans, of_parallel_coroutines_keep_their_own_children) {
  const auto stock = add_bare_function(shop, "stock", timed_work());
  ASSERT_TRUE(shop.add_function("cart", parallel_work{stock}).call(1, 1s));
  std::string outline;
  for (const trace_tree tree = traces().at(0); const tree_span& each : tree.spans)
    outline += fmt::format("{}:{} ", each.depth, each.data.name());
  EXPECT_EQ(outline, "0:cart 1:attempt 2:left 3:stock 2:right 3:stock 2:stock ");
}

TEST(many_spans, become_one_document_and_one_message_that_earlier_releases_read) {
  span_maker maker;
  trace_store store;
  store.configure(1U << 20U);
  for (std::uint64_t trace = 1; trace <= 700; ++trace) store.add(maker.make(trace, {}));
  maker.add(701, {{}});
  const span_set all{.spans = maker.spans, .kept = store.share_since(0s)};
  EXPECT_EQ(read_trace_bytes(to_json(all))->content.spans.size(), 701U);
  encoded_traces sent = encode_traces(all.kept, 600, 1U << 20U);
  otlp::Traces whole;
  span_set earlier;
  span_set later;
  ASSERT_TRUE(whole.ParseFromString(sent.bytes));
  ASSERT_FALSE(read_otlp({whole.SerializeAsString()}, earlier) || read_otlp(sent, later));
  EXPECT_EQ(std::pair(earlier.spans.size(), later.spans.size()), std::pair(600UL, 600UL));
  EXPECT_EQ(later.spans.front().trace, numbered_trace(700));
  EXPECT_EQ(sent.GetTypeName(), "troupe.tracing.otlp.Traces");
  EXPECT_NEAR(static_cast<double>(encode_traces(all.kept, 600, 20'000).bytes.size()), 19'000, 1000);
  sent.bytes.pop_back();
  EXPECT_TRUE(read_otlp(sent, later));
}

tracing_setup setup_from(std::map<std::string, std::string> variables,
                         const tracing_settings& keys = {}) {
  return make_setup(keys, [&](const std::string& name) { return variables[name.substr(5)]; });
}

TEST(otel_variables, the_specific_endpoint_wins_and_a_key_wins_over_both) {
  EXPECT_EQ(setup_from({}).exporter.url, "");
  EXPECT_EQ(setup_from({{"EXPORTER_OTLP_ENDPOINT", "http://a/b/"}}).exporter.url,
            "http://a/b/v1/traces");
  const std::map<std::string, std::string> both{{"EXPORTER_OTLP_ENDPOINT", "http://a"},
                                                {"EXPORTER_OTLP_TRACES_ENDPOINT", "http://b"}};
  EXPECT_EQ(setup_from(both).exporter.url, "http://b");
  EXPECT_EQ(setup_from(both, {.endpoint = "http://c"}).exporter.url, "http://c/v1/traces");
}

TEST(otel_variables, a_timeout_of_zero_is_none) {
  const tracing_setup setup = setup_from(
      {{"EXPORTER_OTLP_TIMEOUT", "0"}, {"BSP_SCHEDULE_DELAY", "0"}}, {.endpoint = "http://a"});
  EXPECT_EQ(std::tuple(setup.exporter.timeout, setup.exporter.batches.delay, setup.problems.size()),
            std::tuple(duration{0}, duration{0}, 0UL));
  EXPECT_EQ(setup_from({{"EXPORTER_OTLP_TIMEOUT", "-1"}}, {.endpoint = "http://a"}).problems.size(),
            1U);
}

TEST(otel_variables, that_are_ignored_are_named_and_are_a_problem_if_nothing_else_is_asked_for) {
  const tracing_setup harmless = setup_from({{"PROPAGATORS", "TraceContext, b3"},
                                             {"TRACES_EXPORTER", "console,otlp"},
                                             {"BSP_MAX_QUEUE_SIZE", "9"}});
  EXPECT_TRUE(harmless.problems.empty() && !harmless.exporter.url.empty());
  EXPECT_TRUE(contains(harmless.notes.at(0), "OTEL_PROPAGATORS has b3, which is ignored"));
  EXPECT_TRUE(contains(harmless.notes.at(1), "OTEL_TRACES_EXPORTER has console, which"));
  EXPECT_EQ(harmless.notes.at(2), "OTEL_BSP_MAX_QUEUE_SIZE is ignored");
  const tracing_setup lost =
      setup_from({{"PROPAGATORS", "secret"}, {"TRACES_EXPORTER", "otlp/stdout"}});
  EXPECT_TRUE(contains(lost.problems.at(0), "has an unknown name, which"));
  EXPECT_TRUE(contains(lost.problems.at(1), "has otlp/stdout, which") && lost.exporter.url.empty());
  EXPECT_TRUE(setup_from({{"TRACES_EXPORTER", "none"}}).problems.empty());
}

TEST(an_export_by_grpc, has_no_path_and_is_a_problem_in_a_program_without_the_client) {
  const auto variable = [](const std::string& name) {
    return name == "OTEL_TRACES_EXPORTER" ? "otlp" : "";
  };
  const tracing_setup lacking = make_setup({.protocol = "grpc"}, variable);
  EXPECT_EQ(lacking.exporter.url, "");
  EXPECT_TRUE(contains(lacking.problems.at(0), "tracing_module_with_grpc()"));
  const auto connect = [](const grpc_target& server) -> detail::grpc_sender {
    return [url = server.url](auto&&...) {
      return grpc_outcome{.status = {grpc_code::unavailable, url}, .failure = errc::unavailable};
    };
  };
  otlp_exporter exporter(make_setup({.protocol = "grpc"}, variable, connect).exporter, {});
  EXPECT_EQ(exporter.send({}).problem, "the collector is not reached: http://localhost:4317");
}

TEST(an_export_by_grpc, repeats_resource_exhausted_only_with_a_time_to_wait) {
  EXPECT_EQ(export_response_of({.status = {grpc_code::unavailable}}).status, 503);
  EXPECT_EQ(export_response_of({.status = {grpc_code::internal}}).status, 400);
  grpc_outcome full{.status = {grpc_code::resource_exhausted}};
  EXPECT_EQ(export_response_of(full).status, 400);
  full.trailers = {{"grpc-status-details-bin",
                    "\x1a\x20\x0a\x16t/google.rpc.RetryInfo\x12\x06\x0a\x04\x08\x07\x10\x05"}};
  EXPECT_EQ(export_response_of(full).status, 503);
  EXPECT_EQ(export_response_of(full).retry_after, std::chrono::seconds(7) + duration{5});
  EXPECT_EQ(export_response_of({.message = "\x0a\x02\x08\x03"}).rejected_spans, 3U);
}

TEST(otel_variables, choose_the_sampler) {
  const sampling_rules rules =
      setup_from({{"TRACES_SAMPLER", "traceidratio"}, {"TRACES_SAMPLER_ARG", "0.25"}}).sampling;
  EXPECT_EQ(std::tuple(rules.kind, rules.ratio, rules.follows_parent),
            std::tuple(sampler_kind::random, 0.25, false));
  EXPECT_EQ(setup_from({{"SDK_DISABLED", "TRUE"}}).sampling.kind, sampler_kind::none);
  EXPECT_EQ(setup_from({{"TRACES_SAMPLER", "xray"}}).problems.size(), 1U);
}

TEST(otel_variables, headers_and_passwords_travel_only_by_tls_or_to_loopback) {
  const auto exports = [](const char* headers, const char* endpoint) {
    const tracing_setup setup =
        setup_from({{"EXPORTER_OTLP_HEADERS", headers}}, {.endpoint = endpoint});
    EXPECT_EQ(setup.exporter.url.empty(), contains(join(setup.problems, " "), "only by TLS"));
    return !setup.exporter.url.empty();
  };
  EXPECT_FALSE(exports("api-key=sesame", "http://collector.invalid:4318"));
  EXPECT_FALSE(exports("", "http://ann:sesame@collector.invalid"));
  EXPECT_TRUE(exports("", "http://collector.invalid:4318"));
  EXPECT_TRUE(exports("api-key=sesame", "https://collector.invalid"));
  EXPECT_TRUE(exports("api-key=sesame", "http://[::1]:4318"));
}

TEST(otel_variables, a_wrong_one_stops_the_export_and_is_named_without_its_value) {
  for (const char* name : {"EXPORTER_OTLP_HEADERS", "EXPORTER_OTLP_PROTOCOL"}) {
    const tracing_setup setup = setup_from({{name, "a=secret%0d%0a"}}, {.endpoint = "http://a"});
    EXPECT_EQ(setup.exporter.url, "");
    EXPECT_TRUE(contains(setup.problems.at(0), name) && !contains(setup.problems[0], "secret"));
  }
}

}  // namespace
}  // namespace troupe::tracing
