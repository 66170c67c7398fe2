#include <troupe/cluster_simulation.hpp>
#include <troupe/module.hpp>
#include <troupe/payload.hpp>
#include <troupe/stream.hpp>

#include "runtime/modules/rollouts/records.hpp"
#include "runtime/modules/rollouts/rollout_data.hpp"
#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

struct fixed_score {
  std::string score;

  payload operator()(const payload& /*request*/) const {
    return {payload::form::json, R"({"score": )" + score + "}"};
  }
};

class a_model_on_two_nodes : public testing::Test {
 protected:
  void serve(const std::string& new_score,
             const service_shadow& shadow = safe_to_shadow<payload, payload>()) {
    const auto install = [=](group& node, cluster_handle&) {
      node.add_function("model", fixed_score{"0.5"}, {.shadow = shadow});
      node.add_version_workers("model", "2.0",
                               [=](worker_context&) { return fixed_score{new_score}; });
    };
    for (const char* name : {"n1", "n2"}) cluster_.add_node(name, install, {rollouts_module()});
    wait();
  }
  /// Returns the status after 40 calls on each node.
  std::string roll_out(http_fields parameters) {
    parameters.insert(parameters.end(), {{"service", "model"}, {"version", "2.0"}});
    const http_response started = *world_.request(
        "n1", {.method = "POST", .path = "/v1/rollouts/start", .parameters = parameters});
    EXPECT_EQ(started.status, 200) << started.body;
    wait();
    for (const char* name : {"n1", "n2"}) {
      const auto model = cluster_.service<payload, payload>(name, "model");
      for (int call = 0; call < 40; ++call) EXPECT_TRUE(model.call({}, 1s));
    }
    wait();
    return world_.request("n2", {.method = "GET", .path = "/v1/rollouts"})->body;
  }
  rollouts_handle& orders() { return world_.find_module<rollouts_handle>("n2"); }

  void wait() {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, 2s);
  }

  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
};

TEST_F(a_model_on_two_nodes, waits_for_a_person_if_its_answers_turn_null) {
  serve("null");
  EXPECT_TRUE(
      contains(roll_out({{"steps", "50:1s,100"}, {"criteria", "errors=50%,latency=report"}}),
               "score is null or NaN in 100 % of the answers of 2.0, against 0 % of 1.0"));
  EXPECT_EQ(orders().status("model")->phase, rollout_phase::waiting);
  EXPECT_EQ(orders().status("model")->percent, 0);
  const auto model = cluster_.service<payload, payload>("n1", "model");
  for (int call = 0; call < 40; ++call) ASSERT_TRUE(contains(model.call({}, 1s)->body, "0.5"));
  EXPECT_FALSE(orders().promote("model"));
  EXPECT_EQ(orders().status("model")->active, "2.0");
}

TEST_F(a_model_on_two_nodes, shows_the_changed_fields_of_its_answers_only_with_a_token) {
  serve("null");
  EXPECT_TRUE(contains(roll_out({{"steps", "50:1s,100"}}), R"("field":"score")"));
  const http_response shown = *world_.request(
      "n2", {.path = "/v1/rollouts", .headers = {{"Authorization", "Bearer unknown"}}});
  EXPECT_TRUE(contains(shown.body, R"("answers":[])")) << shown.body;
}

TEST_F(a_model_on_two_nodes, is_rolled_back_by_a_criterion_for_its_values) {
  serve("50");
  EXPECT_TRUE(contains(roll_out({{"steps", "50:values=10%,100"}}), "score has a value below 50"));
  EXPECT_EQ(orders().status("model")->phase, rollout_phase::rolled_back);
}

TEST_F(a_model_on_two_nodes, has_a_shadow_with_a_tolerance) {
  serve("0.500001");
  const std::string status = roll_out({{"shadow", "true"}});
  EXPECT_TRUE(contains(status, "80 responses were the same"));
  EXPECT_TRUE(contains(status, R"("compared":80)"));
  ASSERT_FALSE(orders().abort("model"));
  EXPECT_TRUE(contains(roll_out({{"shadow", "true"}, {"tolerance", "0"}}), "80 different"));
}

TEST_F(a_model_on_two_nodes, has_a_shadow_whose_verdict_ends_it_only_with_a_criterion) {
  serve("0.501");
  EXPECT_TRUE(contains(roll_out({{"shadow", "true"}, {"criteria", "values=20%"}}),
                       R"("has_passed":false)"));
  EXPECT_EQ(orders().status("model")->phase, rollout_phase::rolled_back);
  EXPECT_TRUE(
      contains(roll_out({{"shadow", "true"}, {"criteria", "values=20%"}, {"tolerance", "0.01"}}),
               R"("has_passed":true)"));
  EXPECT_EQ(orders().status("model")->phase, rollout_phase::ended);
  EXPECT_TRUE(contains(roll_out({{"shadow", "true"}}), R"("verdict":"fail")"));
  EXPECT_FALSE(orders().promote("model"));
}

TEST_F(a_model_on_two_nodes, keeps_its_own_comparison_for_a_shadow) {
  serve("0.500001", safe_to_shadow<payload, payload>(std::equal_to<>()));
  EXPECT_TRUE(contains(roll_out({{"shadow", "true"}}), "80 different"));
}

/// Streams its chunks. Without any, it responds with a score for each of two people.
struct fixed_chunks {
  std::vector<std::string> chunks;

  payload operator()(const payload& /*request*/, call_context& context) const {
    for (const std::string& chunk : chunks)
      EXPECT_FALSE(response_stream<payload>(context).write({payload::form::json, chunk}));
    return chunks.empty() ? payload{payload::form::json, R"({"ada": 1, "zoe": 2})"} : payload{};
  }
};

struct named_person final : data_subject {
  [[nodiscard]] const std::string& text() const noexcept override { return name; }
  [[nodiscard]] const std::string& address_bytes() const noexcept override { return address; }
  [[nodiscard]] bool occurs_in(std::string_view words) const override { return words == name; }
  [[nodiscard]] bool occurs_in_bytes(std::string_view bytes) const override {
    return bytes == name;
  }
  [[nodiscard]] std::string redact(std::string_view /*words*/) const override { return {}; }

  std::string name = "zoe";
  std::string address;
};

class a_model_with_chunks : public simulated_shop {
 protected:
  /// Returns the status after 200 calls.
  rollout_status roll_out(const fixed_chunks& active, const fixed_chunks& next,
                          http_fields parameters) {
    const std::string name = "model" + std::to_string(++models_);
    const auto model = node_.add_function(
        name, active, {.blocking = true, .shadow = safe_to_shadow<payload, payload>()});
    node_.add_version_workers(name, "2.0", [next](worker_context&) { return next; });
    pass(2s);
    parameters.insert(parameters.end(), {{"service", name}, {"version", "2.0"}});
    const http_response started = send("POST", "/v1/rollouts/start", parameters);
    EXPECT_EQ(started.status, 200) << started.body;
    pass(2s);
    for (int call = 0; call < 200; ++call) {
      call_streamed(
          model, {}, 1s, [](const payload&, const chunk_taken& taken) { taken(); },
          [](const result<payload>& end) { EXPECT_TRUE(end); });
      pass(1ms);
    }
    pass(5s);
    return *rollouts().status(name);
  }

 private:
  int models_ = 0;
};

TEST_F(a_model_with_chunks, is_judged_by_them_and_not_by_its_empty_response) {
  const http_fields steps{{"steps", "50:1s,100"},
                          {"criteria", "errors=50%,latency=report,nulls=50%"}};
  fixed_chunks mostly_null{std::vector<std::string>(20, "null")};
  mostly_null.chunks.front() = mostly_null.chunks.back() = "1";
  EXPECT_EQ(roll_out({{"1"}}, mostly_null, steps).phase, rollout_phase::rolled_back);
  EXPECT_EQ(roll_out({}, {{R"({"ada": 1, "zoe": 2})"}}, steps).active, "2.0");
}

TEST_F(a_model_with_chunks, has_another_shape_if_they_are_fewer) {
  const http_fields steps{{"steps", "50:1s,100"},
                          {"criteria", "errors=50%,latency=report,shape=30%"}};
  const fixed_chunks whole{{"1", "1", "1"}};
  EXPECT_TRUE(contains(roll_out(whole, {{"1"}}, steps).reason, "(stream) has a length below 3"));
  EXPECT_EQ(roll_out(whole, whole, steps).active, "2.0");
}

TEST_F(a_model_with_chunks, has_the_same_shadow_only_if_their_number_and_a_sample_agree) {
  const auto report_of = [this](const fixed_chunks& shadow) {
    return roll_out({{"1", "2", "3"}}, shadow, {{"shadow", "true"}}).reason;
  };
  EXPECT_TRUE(contains(report_of({{"1", "2", "3"}}), "200 responses were the same"));
  EXPECT_TRUE(contains(report_of({{"2", "3", "1"}}), "200 different"));
  EXPECT_TRUE(contains(report_of({{"1", "2", "3", "4"}}), "200 different"));
}

TEST_F(a_model_with_chunks, has_another_shadow_if_one_differs_or_beyond_a_mebibyte_the_last) {
  const http_fields shadow{{"shadow", "true"}};
  EXPECT_PRED2(contains, roll_out({{"1", "2", "3"}}, {{"1", "7", "3"}}, shadow).reason,
               "200 different");
  const std::string large(1U << 20U, 'x');
  EXPECT_PRED2(contains, roll_out({{large, "2", "3"}}, {{large, "2", "7"}}, shadow).reason,
               "200 different");
}

TEST(the_names_of_fields, are_exported_and_erased_in_the_store_and_in_memory) {
  std::optional<module_context> context;
  module_definition watched = rollouts_module();
  watched.make = [&context, original = watched.make](const module_context& node) {
    context.emplace(node);
    return original(node);
  };
  simulation world;
  group& node = world.node("shop", {watched, store_module()});
  const auto model = node.add_function("model", fixed_chunks{});
  node.add_version_workers("model", "2.0", [](worker_context&) { return fixed_chunks{}; });
  ASSERT_FALSE(world.find_module<rollouts_handle>("shop").start("model", {"2.0"},
                                                                {.steps = {{50, 1h}, {100}}}));
  for (int call = 0; call < 20; ++call) ASSERT_TRUE(model.call({}, 1s));

  const std::vector<data_declaration> declared = rollouts::data_declarations();
  const auto holder = declared.back().holder(context.value());
  const durable_store& tables = world.find_module<durable_store>("shop");
  const auto stored_names = [&] {
    const auto tally = rollouts::decode<rollouts::step_tally>(
        tables.query("SELECT record FROM rollout_tallies")->at(0).at(0));
    return std::pair(tally.answers.fields.contains("ada"), tally.answers.fields.contains("zoe"));
  };
  named_person subject;
  EXPECT_EQ(holder->export_data(subject)->size(), 1U);
  EXPECT_FALSE(holder->erase_data(subject));
  EXPECT_TRUE(holder->export_data(subject)->empty());
  EXPECT_EQ(stored_names(), std::pair(true, false));
  subject.name = "ada";
  EXPECT_FALSE(tables.transaction([&](store::sql_connection& connection) {
    std::ranges::find(declared, "rollout_tallies", &data_declaration::name)
        ->erase(connection, subject);
  }));
  EXPECT_EQ(stored_names(), std::pair(false, false));
}

TEST(a_stored_tally, may_lack_answers_but_not_have_damaged_ones) {
  auto tally = rollouts::decode<rollouts::step_tally>(R"({"format": 1, "arms": [{}, {}]})");
  EXPECT_EQ(tally.answers.answers(1), 0U);
  rollouts::value_histogram& histogram = tally.answers.fields["a"].emplace_back().measures["b"];
  histogram.add(1);
  EXPECT_EQ(rollouts::decode<rollouts::step_tally>(rollouts::encode(tally)), tally);
  histogram.shift = 21;
  EXPECT_THROW(static_cast<void>(rollouts::decode<rollouts::step_tally>(rollouts::encode(tally))),
               std::runtime_error);
}

}  // namespace
}  // namespace troupe::test
