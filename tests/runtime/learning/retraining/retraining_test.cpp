#include <gtest/gtest.h>
#include <troupe/assessment.hpp>
#include <troupe/discovery.hpp>
#include <troupe/jobs.hpp>
#include <troupe/learning.hpp>
#include <troupe/module.hpp>
#include <troupe/rng.hpp>

#include <random>

#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/discovery/name_trainer.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"
#include "runtime/modules/learning/retraining/training_set.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::retraining {
namespace {

judged_example example_of(const std::string& bytes, std::vector<std::string> ties = {}) {
  return {bytes, {"right", bytes}, std::move(ties)};
}

TEST(training_data, a_label_needs_more_than_half_of_those_who_gave_one) {
  EXPECT_EQ(agreed_label({"", "a", ""}), "a");
  EXPECT_EQ(agreed_label({"a", "b", "a"}), "a");
  EXPECT_EQ(agreed_label({"a", "b"}), "");
  EXPECT_EQ(agreed_label({"b", "a", "b", "c"}), "");
}

TEST(training_data, one_of_two_groups_is_held_out_and_then_each_third) {
  std::vector<judged_example> all;
  for (const std::size_t held_out : {0U, 1U, 1U, 1U, 2U, 2U, 2U, 3U}) {
    all.push_back(example_of(std::to_string(all.size())));
    EXPECT_EQ(split_examples(all, {}).taught.size(), all.size() - held_out);
  }
}

std::size_t leaks_in(const std::vector<judged_example>& all, const example_ids& taught) {
  std::map<std::string, std::set<bool>> sides;
  for (const judged_example& each : all)
    for (const std::string& tie : each.ties) sides[tie].insert(taught.contains(each.id));
  return std::erase_if(sides, [](const auto& entry) { return entry.second.size() == 2; });
}

TEST(training_data, no_group_is_divided_and_nothing_seen_is_held_out_in_any_order) {
  const auto seed = std::random_device()();
  SCOPED_TRACE(seed);
  rng random(seed);
  const auto number = [&] { return std::to_string(random.below(300)); };
  std::vector<judged_example> all;
  example_ids seen;
  while (all.size() < 120) {
    all.push_back(example_of(number() + "b", {number(), number()}));
    const training_set data = split_examples(all, seen);
    ASSERT_EQ(leaks_in(all, data.taught), 0U);
    ASSERT_TRUE(std::ranges::includes(data.taught, seen));
    std::ranges::shuffle(all, random);
    ASSERT_EQ(split_examples(all, seen).examples, data.examples);
    seen = data.taught;
    ASSERT_EQ(split_examples(all, seen).taught, seen);
  }
}

TEST(training_data, a_group_counts_once_and_a_loss_on_taught_examples_is_noticed) {
  const training_set data = split_examples(
      {example_of("a", {"host"}), example_of("a"), example_of("b", {"host"}), example_of("c")}, {});
  const comparison figures = compare(data, std::array{1.0, 0.0, 0.0}, std::array{0.5, 1.0, 1.0});
  EXPECT_EQ(figures.groups, 1);
  EXPECT_EQ(figures.reference, 0);
  EXPECT_EQ(figures.candidate, 1);
  EXPECT_EQ(figures.lost, 0.5);
}

TEST(kept_examples, that_are_cut_or_of_another_version_are_not_read) {
  const std::string openings("\1\1\1\x35\0\1\0\2\0\0\0\2\0\0\0ab", 17);
  EXPECT_EQ(detail::encode_openings(detail::decode_openings(openings)), openings);
  for (std::size_t size = 0; size < openings.size(); ++size)
    EXPECT_TRUE(detail::decode_openings(openings.substr(0, size)).empty());
  EXPECT_TRUE(detail::decode_openings(std::string(openings).replace(0, 1, 1, '\2')).empty());
  EXPECT_EQ(detection::encode_example_rows(
                detection::decode_example_rows("troupe flows 1\npair_flows=0.1 later=2 \n")),
            "troupe flows 1\npair_flows=0.1 \n");
  for (const char* text : {"troupe flows 2\nis_tcp=1 \n", "troupe flows 1\nis_tcp=1 ",
                           "troupe flows 1\nis_tcp=1e39 \n"})
    EXPECT_TRUE(detection::decode_example_rows(text).empty()) << text;
}

TEST(a_request_from_cpp, has_its_findings_kept_in_the_project_of_the_node) {
  const test::temporary_folder folder;
  options settings;
  settings.log.level = "off";
  settings.config_folder = source_path("config");
  settings.store.file = folder / "store.sqlite";
  settings.of<learning_settings>() = {.enabled = true, .project = "doors"};
  const node host(settings, {discovery_module(), assessment_module(), learning_module(),
                             jobs_module(), store_module()});
  wire::discover_body body;
  body.messages.assign(12, {"ZQ7 OPEN password=Tr0ub4dor-x9\n"});
  discovery_request request;
  request.input = wire::group_of(body);
  request.budget = std::chrono::minutes(1);
  request.assess = true;
  ASSERT_TRUE(host.find_module<discovery_handle>().discover(request).wait());
  auto& kept = host.find_module<learning_handle>();
  ASSERT_FALSE(kept.flush());
  const std::vector<listed_finding> queue = *kept.queue("doors", 10);
  for (const char* rule : {"unknown_protocol", "cleartext_secret"})
    EXPECT_EQ(std::ranges::count(queue, rule, [](const auto& each) { return each.content.rule; }),
              1)
        << rule;
}

/// A model that knows words by their first letters.
struct initials_model {
  std::string letters;
  bool operator()(const std::string& word) const {
    return letters.find(word.at(0)) != std::string::npos;
  }
};

struct initials_trainer : model_trainer {
  [[nodiscard]] result<model_files> train(const model_files&, examples taught) const override {
    if (fails) throw std::runtime_error("out of ink");
    model_file file{"letters", ""};
    for (const labelled_example& each : taught) file.bytes += each.bytes.at(0);
    return model_files{file};
  }
  [[nodiscard]] result<model_files> own_files() const override {
    return model_files{{"letters", "z"}};
  }
  [[nodiscard]] result<std::vector<double>> score(const model_files& files,
                                                  examples tested) const override {
    std::vector<double> scores;
    for (const labelled_example& each : tested)
      scores.push_back(initials_model{files.at(0).bytes}(each.bytes) ? 1 : 0);
    return scores;
  }
  [[nodiscard]] result<double> forgotten(const model_files&, const model_files&) const override {
    return loss;
  }

  double loss = 0;
  bool fails = false;
};

struct a_trainer_of_a_program : testing::Test {
  a_trainer_of_a_program() {
    (void)host.add<initials_model>("words", {.shadow = safe_to_shadow<std::string, bool>()});
    host.find_module<model_registry>().serve(
        "words", [](const model_files& files) { return initials_model{files.at(0).bytes}; });
    host.find_module<retraining_handle>().add_trainer("words", trainer);
  }

  [[nodiscard]] options settings() const {
    options out;
    out.log.level = "off";
    out.store.file = folder / "store.sqlite";
    out.store.timeout = std::chrono::seconds(30);
    out.of<learning_settings>().enabled = true;
    out.of<job_settings>().enabled = false;
    return out;
  }

  void accept(const std::string& word) {
    auto& kept = host.find_module<learning_handle>();
    ASSERT_FALSE(kept.report({.rule = "word", .location = word, .example = {{"words", word}}}));
    ASSERT_FALSE(kept.flush());
    ASSERT_FALSE(kept.give_feedback({kept.queue("default", 1)->at(0).id, "reader"}));
  }

  void expect_run(const std::string& words) {
    const job_attempt ended = *host.find_module<jobs_handle>().run("retraining");
    EXPECT_NE(ended.detail.find(words), std::string::npos) << ended.detail;
    EXPECT_EQ(ended.outcome, trainer->fails ? "failed" : "succeeded");
  }

  test::temporary_folder folder;
  std::shared_ptr<initials_trainer> trainer = std::make_shared<initials_trainer>();
  node host{settings(),
            {retraining_module(), learning_module(), jobs_module(), models_module(),
             rollouts_module(), store_module()}};
  rollouts_handle& orders = host.find_module<rollouts_handle>();
};

TEST_F(a_trainer_of_a_program, gets_no_shadow_for_what_it_has_only_memorized) {
  for (const char* word : {"ant", "bee", "cat"}) accept(word);
  expect_run("not proven better (taught 2, held out 1, score 0.0 against 0.0");
  EXPECT_EQ(orders.status("words")->phase, rollout_phase::none);
}

TEST_F(a_trainer_of_a_program, gets_a_shadow_once_unless_it_fails_or_forgets) {
  for (const char* word : {"ant", "ape"}) accept(word);
  trainer->fails = true;
  expect_run("words: [only for operators] out of ink");
  trainer->fails = false;
  trainer->loss = 0.051;
  expect_run("forgets too much");
  trainer->loss = 0.05;
  expect_run("is the shadow");
  EXPECT_EQ(orders.status("words")->active, "1.0");
  ASSERT_FALSE(orders.abort("words"));
  expect_run("was offered already");
  EXPECT_EQ(orders.status("words")->phase, rollout_phase::ended);
}

TEST_F(a_trainer_of_a_program, waits_for_its_gate_and_for_the_rollout_of_an_operator) {
  for (const char* word : {"ant", "ape"}) accept(word);
  ASSERT_FALSE(orders.change_gate("learning_retraining", {gate_order::action::off}));
  expect_run("its gate is closed");
  ASSERT_FALSE(orders.change_gate("learning_retraining", {gate_order::action::on}));
  ASSERT_FALSE(host.find_module<model_registry>().add({"words", "2", {{"letters", "y"}}}));
  ASSERT_FALSE(orders.start("words", {"2"}, {.kind = rollout_kind::shadow}));
  expect_run("waits for the end of a rollout");
  ASSERT_FALSE(orders.abort("words"));
  expect_run("is the shadow");
  accept("asp");
  expect_run("is the shadow (taught 2");
}

}  // namespace
}  // namespace troupe::retraining
