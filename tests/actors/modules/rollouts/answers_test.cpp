// `./dev check rollouts` gives the figures of docs/guides/rollouts.md, and TROUPE_SEED plays other rollouts.

#include <cmath>
#include <functional>
#include <iostream>

#include "actors/modules/rollouts/answer_reader.hpp"
#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

using answering = std::function<payload(std::uint32_t arm)>;

payload json_answer(std::string text) { return {payload::form::json, std::move(text)}; }

template <class Number>
payload tensor_answer(const char* datatype, const std::vector<Number>& row) {
  const std::string data(reinterpret_cast<const char*>(row.data()), row.size() * sizeof(Number));
  return {.tensors = {
              {.name = "y", .datatype = datatype, .shape = {1, std::ssize(row)}, .data = data}}};
}

double normal_number(rng& random) {
  const double radius = std::sqrt(-2 * std::log(1 - random.uniform()));
  return radius * std::cos(6.283185307 * random.uniform());
}

void answer_call(played_rollout& played, const answering& model, std::string_view key = {}) {
  const std::uint32_t arm =
      played.call(key, [](std::uint32_t) { return step_recorder::outcome{false, 1ms}; });
  if (!played.recorder->samples_answer({key}, arm)) return;
  const payload answer = model(arm);
  played.recorder->tally().answers.add(arm, profile_of(answer, played.random()));
}

rollout_options lenient_canary() {
  return {.steps = {{50, 0s}, {100}}, .criteria = {{0.5, true}, {0.5, true}}};
}

void count_answers(answer_tally& tally, const payload& active, const payload& candidate,
                   std::uint64_t count) {
  for (std::uint64_t seed = 0; seed < count; ++seed) {
    tally.add(0, profile_of(active, seed));
    tally.add(1, profile_of(candidate, seed));
  }
}

std::string changes_between(const payload& active, const payload& candidate,
                            const std::vector<std::string>& ignored = {}) {
  answer_tally tally;
  count_answers(tally, active, candidate, 20);
  const answer_comparison found = compare_answers(tally, 1, ignored);
  return join(found.changes, "; ",
              [](const answer_change& each) {
                return concat({answer_aspects.at(each.aspect).name, ": ", each.statement});
              }) +
         (found.lost_value ? " (lost)" : "");
}

TEST(compared_answers, name_what_has_changed_in_json) {
  for (const auto& [active, candidate, expected] : std::vector<std::array<std::string, 3>>{
           {R"({"a": 1, "b": -0.0})", R"({"b": 0, "a": 0.9999999})", ""},
           {R"({"a": 1})", R"({"a": null})", "nulls: a is null or NaN (lost)"},
           {R"({"a": null})", R"({"a": 1})", ""},
           {R"({"a": 1})", R"({"a": 1, "b": null})", "shape: b is present"},
           {R"({"a": 1})", R"({"a": "1"})", "shape: a is a text"},
           {R"({"a": [{"b": -3}]})", R"({"a": [{"b": -2}]})",
            "values: a[].b has a first value below -2"},
           {"[1, 1]", "[1, null]", "nulls: the answer[] has a null or NaN (lost)"},
           {"[1, 1]", "[1, 1, 1]", "shape: the answer has a length below 3"},
           {"[0.25, 0.75]", "[0.75, 0.25]", "values: the answer[] has a first value below 0.75"},
           {"true", "false", "values: the answer is false"},
           {"1", "[1,", "shape: the answer is bytes"},
           {"1", std::string(33, '[') + std::string(33, ']'), "shape: the answer is bytes"}})
    EXPECT_EQ(changes_between(json_answer(active), json_answer(candidate)), expected);
  EXPECT_NE(changes_between(json_answer(R"("cat")"), json_answer(R"("dog")")), "");
  EXPECT_EQ(changes_between(json_answer("1"), {}), "nulls: the answer is null or NaN (lost)");
  EXPECT_EQ(changes_between(json_answer(R"({"a": [1], "ab": 1})"),
                            json_answer(R"({"a": [null], "ab": 2})"), {"a"}),
            "values: ab has a value below 2");
}

TEST(compared_answers, have_lost_their_fields_only_if_none_is_left) {
  for (const auto& [active, candidate, expected] : std::vector<std::array<std::string, 3>>{
           {R"({"a": 1})", "{}", "a is missing"},
           {R"({"a": 1, "b": 2})", R"({"error": 1})", "a, like all other fields, is missing"},
           {R"({"a": {"b": 1}})", R"({"a": {}})", "a.b is missing"},
           {R"([{"a": 1}])", "[]", "[].a is missing"},
           {R"({"a": 1, "b": 2})", R"({"b": 2})", ""},
           {R"({"a": [1]})", R"({"a": 1})", ""},
           {R"({"ignored": 1})", "{}", ""},
           {R"({"ignored": 1, "z": 1})", R"({"ignored": 1})", "z is missing"},
           {"1", "{}", ""}}) {
    answer_tally tally;
    count_answers(tally, json_answer(active), json_answer(candidate), 20);
    const std::optional<answer_change> lost = compare_answers(tally, 1, {"ignored"}).lost_fields;
    EXPECT_EQ(lost ? lost->statement : "", expected) << active << " -> " << candidate;
  }
  answer_tally streams;
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    streams.add(0, profile_of(json_answer(R"({"a": 1})"), seed, 3));
    streams.add(1, profile_of(json_answer("{}"), seed, 3));
  }
  EXPECT_TRUE(compare_answers(streams, 1, {}).lost_fields) << "its chunks are no field";
}

TEST(a_canary_without_fields, waits_unless_the_shape_has_a_criterion) {
  const auto phase_with = [](std::optional<rollout_criterion> rollout_criteria::* aspect,
                             rollout_criterion rule) {
    rollout_options options = lenient_canary();
    options.steps[0].min_time = 1s;
    options.criteria.*aspect = rule;
    played_rollout played(options);
    for (int call = 0; call < 1000; ++call)
      answer_call(played,
                  [](std::uint32_t arm) { return json_answer(arm == 0 ? R"({"a": 1})" : "{}"); });
    played.judge(1s);
    return played.phase();
  };
  EXPECT_EQ(phase_with(&rollout_criteria::values, {.only_reports = true}), rollout_phase::waiting);
  EXPECT_EQ(phase_with(&rollout_criteria::nulls, {.margin = 0.2}), rollout_phase::waiting);
  EXPECT_EQ(phase_with(&rollout_criteria::shape, {.margin = 0.2}), rollout_phase::rolled_back);
  EXPECT_EQ(phase_with(&rollout_criteria::shape, {.only_reports = true}), rollout_phase::promoted);
}

TEST(compared_answers, name_what_has_changed_in_tensors) {
  const payload ones = tensor_answer<float>("FP32", {1, 1});
  const auto halves = [](std::uint16_t bits) {
    return tensor_answer<std::uint16_t>("FP16", {bits, bits});
  };
  EXPECT_EQ(changes_between(ones, tensor_answer<float>("FP32", {1, 1, 1})),
            "shape: y[] has a length below 3");
  EXPECT_EQ(changes_between(ones, halves(0x3c00)), "shape: y[][] is FP16");
  EXPECT_EQ(changes_between(halves(0x3c00), halves(0x4200)),
            "values: y[][] has a first value below 3");
  for (const payload& broken : {tensor_answer<float>("FP32", {NAN, NAN}), halves(0x7c00)})
    EXPECT_EQ(changes_between(ones, broken), "nulls: y[][] is null or NaN (lost)");
  const payload cut_off = tensor_answer<std::uint32_t>("BYTES", {1000, 0});
  EXPECT_EQ(changes_between(cut_off, cut_off), "");
}

TEST(compared_answers, are_bounded_and_add_up_alike_however_nodes_share_them) {
  rng random(1);
  answer_tally whole;
  std::array<answer_tally, 3> nodes;
  for (std::size_t call = 0; call < 300; ++call) {
    const std::string number = std::to_string(normal_number(random) + (call % 3 == 0 ? 100 : 0));
    const answer_profile profile =
        profile_of(json_answer(concat({R"({"z": )", number, R"(, "by": {")",
                                       std::to_string(random.below(150)), R"(": 1}})"})),
                   call);
    whole.add(call % 2, profile);
    nodes.at(call % 3).add(call % 2, profile);
  }
  nodes[0].add(nodes[2]);
  nodes[1].add(nodes[0]);
  EXPECT_EQ(nodes[1], whole);
  EXPECT_TRUE(whole.has_more_fields);
  EXPECT_EQ(whole.fields.size(), answer_tally::max_fields);
  EXPECT_LE(whole.counts("z", 0).measures.at(number_measure).bins.size(),
            value_histogram::max_bins);
}

TEST(compared_answers, count_a_key_once_in_a_cluster_and_become_fewer_with_time) {
  played_rollout played(lenient_canary());
  int samples = 0;
  for (std::uint32_t rank = 0; rank < 3; ++rank) {
    step_recorder node(played.current.latest, rank);
    node.set_rank(rank, 3);
    for (int call = 0; call < 100; ++call)
      samples += node.samples_answer({std::to_string(call % 10)}, 1) ? 1 : 0;
  }
  EXPECT_EQ(std::exchange(samples, 0), 10);
  for (int call = 0; call < 22'000; ++call)
    samples += played.recorder->samples_answer({}, 1) ? 1 : 0;
  EXPECT_NEAR(samples, 7000, 150);
}

TEST(compared_answers, of_a_shadow_are_the_same_within_the_tolerance) {
  const auto are_close = [](const char* first, const char* second) {
    return are_answers_close(json_answer(first), json_answer(second), {0.25, {"time"}});
  };
  EXPECT_TRUE(are_close(R"({"a": [0, 75.0], "time": 1})", R"({"time": 2, "a": [0.25, 100]})"));
  EXPECT_TRUE(are_close("{}", R"({"time": 2})"));
  for (const auto& [first, second] :
       std::vector<std::pair<const char*, const char*>>{{"0", "0.26"},
                                                        {"74.9", "100"},
                                                        {"99", "100"},
                                                        {"[1]", "[1, 1]"},
                                                        {"{}", R"({"a": 1})"},
                                                        {"0.0", "null"}}) {
    EXPECT_FALSE(are_close(first, second) || are_close(second, first)) << first;
  }
  const payload active = tensor_answer<float>("FP32", {1, NAN});
  EXPECT_TRUE(are_answers_close(active, tensor_answer<float>("FP32", {1.000001F, NAN}), {}));
  EXPECT_FALSE(are_answers_close(active, tensor_answer<float>("FP32", {1.0001F, NAN}), {}));
  EXPECT_FALSE(are_answers_close(active, tensor_answer<float>("FP32", {INFINITY, NAN}), {}));
}

rollout_phase phase_after_nulls(std::uint64_t nulls, std::uint64_t numbers,
                                const std::optional<rollout_criterion>& criterion = {}) {
  rollout_options options = lenient_canary();
  options.criteria.nulls = criterion;
  played_rollout played(options);
  played.succeed(20);
  count_answers(played.recorder->tally().answers, json_answer("1"), {}, nulls);
  count_answers(played.recorder->tally().answers, json_answer("1"), json_answer("2"), numbers);
  played.judge(1s);
  return played.phase();
}

TEST(compared_answers, hold_a_promotion_only_for_nulls_in_nine_of_ten_unless_a_criterion_decides) {
  EXPECT_EQ(phase_after_nulls(90, 10), rollout_phase::waiting);
  EXPECT_EQ(phase_after_nulls(89, 11), rollout_phase::promoted);
  EXPECT_EQ(phase_after_nulls(10, 0), rollout_phase::running);
  EXPECT_EQ(phase_after_nulls(11, 0), rollout_phase::waiting);
  EXPECT_EQ(phase_after_nulls(100, 0, rollout_criterion{.only_reports = true}),
            rollout_phase::promoted);
  EXPECT_EQ(phase_after_nulls(50, 50, rollout_criterion{0.1}), rollout_phase::rolled_back);
  EXPECT_EQ(phase_after_nulls(0, 0, rollout_criterion{0.1}), rollout_phase::running);
  EXPECT_EQ(phase_after_nulls(0, 100, rollout_criterion{0.1}), rollout_phase::promoted);
}

TEST(compared_answers, have_options_that_need_their_kind_of_rollout_and_nodes_that_know_them) {
  for (const rollout_options& options : std::vector<rollout_options>{
           {.tolerance = 0.1},
           {.kind = rollout_kind::shadow, .tolerance = std::nan("")},
           {.kind = rollout_kind::shadow, .criteria = {.shape = rollout_criterion{1}}},
           {.criteria = {.values = rollout_criterion{1}}},
           {.ignored_fields = {""}}}) {
    plan target{"1.0"};
    EXPECT_FALSE(start(target, {"2.0"}, options, {}));
  }
  rollout started{.versions = {"2.0"}, .options = {.criteria = {.values = rollout_criterion{0.1}}}};
  node_reports nodes;
  service_report& report = nodes["a"].services["model"];
  report.versions["2.0"] = {};
  EXPECT_TRUE(fit_to_nodes(nodes, "model", started));
  report.compares_answers = true;
  EXPECT_FALSE(fit_to_nodes(nodes, "model", started));
}

struct model_change {
  const char* name;
  double shift = 0;
  double scale = 1;
  double nulls = 0;
  double spam = 0.2;
};

// Its requests drift, a key always gets the same answer, and `extra` is null in a fraction that each rollout has of its own.
payload classifier_answer(const model_change& change, double drift, double extra_nulls,
                          rng random) {
  const std::string score =
      std::to_string(drift + change.shift + change.scale * normal_number(random));
  return json_answer(concat({R"({"score": )", random.chance(change.nulls) ? "null" : score,
                             R"(, "label": ")", random.chance(change.spam) ? "spam" : "mail",
                             R"(", "extra": )", random.chance(extra_nulls) ? "null}" : "[1, 2]}"}));
}

struct answer_rates {
  std::map<rollout_phase, std::uint64_t> phases = {};
  std::uint64_t reported = 0;
};

// Each step has `calls` at least, and is judged 20 times in them. Every other rollout has keys, five of which make half of the calls.
void play_answers(const model_change& change, const rollout_options& options, std::uint64_t seed,
                  std::uint64_t calls, answer_rates& rates) {
  played_rollout played(options, seed);
  const double extra_nulls = played.random.uniform();
  bool is_reported = false;
  for (int round = 0; round < 200 && played.phase() == rollout_phase::running; ++round) {
    for (std::uint64_t call = 0; call < calls / 20; ++call) {
      const bool has_keys = seed % 2 == 0;
      const std::uint64_t unit =
          has_keys && call % 2 == 1 ? played.random.below(5) : played.random();
      const auto model = [&](std::uint32_t arm) {
        return classifier_answer(arm == 0 ? model_change{""} : change, round / 20.0, extra_nulls,
                                 rng(unit));
      };
      answer_call(played, model, has_keys ? std::to_string(unit) : "");
    }
    is_reported |= !played.verdict().answers.at(0).changes.empty();
    played.judge(3s);
  }
  ++rates.phases[played.phase()];
  rates.reported += static_cast<std::uint64_t>(is_reported);
}

answer_rates measure_answers(const model_change& change, rollout_options options,
                             std::uint64_t runs, std::uint64_t calls) {
  options.criteria.errors.only_reports = options.criteria.latency.only_reports = true;
  answer_rates rates;
  for (std::uint64_t run = 0; run < runs; ++run)
    play_answers(change, options, number_in("TROUPE_SEED", 1) << 32U | run, calls, rates);
  std::cout << change.name << (options.criteria.values ? ", with criteria: " : ": ")
            << rates.reported << " of " << runs << " reported";
  for (const auto& [phase, count] : rates.phases)
    std::cout << ", " << count << ' ' << to_string(phase);
  std::cout << '\n';
  return rates;
}

TEST(an_equal_version, is_held_for_its_answers_in_two_of_200_rollouts_at_most) {
  const bool is_long = number_in("TROUPE_ROLLOUTS", 0) > 0;
  answer_rates rates = measure_answers(
      {"equal"}, is_long ? rollout_options{} : rollout_options{.steps = {{50, 15s}, {100}}}, 200,
      is_long ? 6000 : 400);
  EXPECT_GE(rates.phases[rollout_phase::promoted], 198U);
  EXPECT_LE(rates.reported, 4U);
}

TEST(a_worse_version, is_reported_for_its_answers_and_rolled_back_by_their_criteria) {
  const std::uint64_t runs = number_in("TROUPE_ROLLOUTS", 0) / 50;
  const rollout_options strict{.criteria = {.nulls = rollout_criterion{0.1},
                                            .shape = rollout_criterion{0.1},
                                            .values = rollout_criterion{0.1}}};
  EXPECT_EQ(measure_answers({"shift 3", 3}, strict, 2, 2000).phases[rollout_phase::rolled_back],
            2U);
  if (runs == 0) return;
  EXPECT_EQ(measure_answers({"equal"}, strict, runs, 6000).phases[rollout_phase::promoted], runs);
  EXPECT_EQ(measure_answers({.name = "all null", .nulls = 1}, {}, runs, 6000)
                .phases[rollout_phase::waiting],
            runs);
  measure_answers({"shift 0.1", 0.1}, {}, runs, 6000);
  for (const model_change& change :
       std::vector<model_change>{{"shift 0.25", 0.25},
                                 {"shift 0.5", 0.5},
                                 {.name = "twice the spread", .scale = 2},
                                 {.name = "5 % null", .nulls = 0.05},
                                 {.name = "twice the spam", .spam = 0.4}}) {
    EXPECT_GE(measure_answers(change, {}, runs, 6000).reported, runs * 3 / 4);
    measure_answers(change, strict, runs, 6000);
  }
}

}  // namespace
}  // namespace troupe::rollouts
