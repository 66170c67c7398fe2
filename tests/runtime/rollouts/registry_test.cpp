#include <troupe/module.hpp>

#include "actors/modules/models/manifest.hpp"
#include "actors/modules/models/minisign.hpp"
#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

struct scaler {
  int factor = 1;
  int operator()(const int& number) const { return factor * number; }
};

/// A model is a file with a factor.
class scaler_module final : public node_module {
 public:
  scaler_module(const module_context& node, std::shared_ptr<std::vector<std::string>> parsed)
      : registry_(node.find<model_registry>()), parsed_(std::move(parsed)) {}

  void add_services(group& services) override {
    prices = services.add<scaler>("pricing");
    registry_.serve("pricing", [parsed = parsed_](const model_files& files) {
      return scaler{std::stoi(parsed->emplace_back(files.at(0).bytes))};
    });
  }

  service<int, int> prices;

 private:
  model_registry& registry_;
  std::shared_ptr<std::vector<std::string>> parsed_;
};

struct parser_log {
  std::shared_ptr<std::vector<std::string>> parsed = std::make_shared<std::vector<std::string>>();
};

class a_registry : protected parser_log, public simulated_shop {
 protected:
  a_registry()
      : simulated_shop({define_module<scaler_module>("scaler", parsed).needs("models"),
                        models_module(), rollouts_module(), store_module()},
                       {.settings = strict()}) {
    EXPECT_EQ(send("POST", "/v1/models/trust", {{"key", key_.public_part().line()}}).status, 200);
  }

  static options strict() {
    options settings;
    settings.of<model_settings>().require_signatures = true;
    settings.of<rollout_settings>().keep_previous = 5s;
    return settings;
  }
  [[nodiscard]] model_version signed_model(const std::string& version,
                                           const std::string& bytes) const {
    return {"pricing", version, {{"factor", bytes, key_.sign(bytes, "by minisign").file()}}};
  }
  error add(const model_version& model) {
    return world_.find_module<model_registry>("shop").add(model);
  }
  void activate(const std::string& version) {
    ASSERT_FALSE(rollouts().activate("pricing", version));
    pass(1s);
  }
  void execute(const std::string& statement, std::initializer_list<store::sql_value> values) {
    ASSERT_FALSE(world_.find_module<durable_store>("shop").transaction(
        [&](store::sql_connection& connection) { connection.execute(statement, values); }));
  }
  bool runs(const std::string& version) {
    return contains(send("GET", "/v1/tree").body, "pricing@" + version);
  }

  const models::secret_key key_{{1}};
  service<int, int> prices_ = world_.find_service<scaler_module>("shop", &scaler_module::prices);
};

TEST_F(a_registry, loads_a_version_when_it_is_needed_and_unloads_it_afterwards) {
  ASSERT_FALSE(add(signed_model("2", "20")));
  ASSERT_FALSE(add(signed_model("3", "30")));
  pass(1s);
  EXPECT_FALSE(runs("2"));
  activate("2");
  activate("3");
  EXPECT_EQ(*prices_.call(1, 1s), 30);
  EXPECT_TRUE(runs("2"));
  pass(6s);
  EXPECT_FALSE(runs("2"));
  ASSERT_FALSE(rollouts().roll_back("pricing"));
  pass(1s);
  EXPECT_EQ(*prices_.call(1, 1s), 20);
  EXPECT_FALSE(runs("3"));
  EXPECT_TRUE(contains(send("GET", "/metrics").body,
                       R"(troupe_model_memory_bytes{service="pricing",version="2"} 2)"));
  EXPECT_EQ(send("POST", "/v1/models/remove", {{"name", "pricing"}, {"version", "2"}}).status, 400);
  EXPECT_EQ(send("POST", "/v1/models/remove", {{"name", "pricing"}, {"version", "3"}}).status, 200);
  EXPECT_TRUE(contains(add(signed_model("3", "31")).text, "had a version 3 with other files"));
}

TEST_F(a_registry, gives_no_parser_a_byte_that_is_not_verified) {
  model_version flipped = signed_model("2", "20");
  flipped.files[0].bytes = "21";
  EXPECT_TRUE(add(flipped));
  EXPECT_TRUE(add({"pricing", "2", {{"factor", "22"}}}));
  EXPECT_TRUE(
      add({"pricing", "2", {{"factor", "23", models::secret_key({2}).sign("23", "").file()}}}));
  ASSERT_FALSE(add(signed_model("2", "20")));
  const auto expect_rejection = [&](const std::string& reason) {
    activate("2");
    EXPECT_EQ(status().phase, rollout_phase::rolled_back);
    EXPECT_TRUE(contains(status().reason, reason));
    pass(1s);
  };
  execute("UPDATE model_files SET bytes = $1", {store::blob{"21"}});
  expect_rejection("factor is damaged");
  execute("UPDATE model_versions SET manifest = $1", {models::manifest::of(flipped)->text()});
  expect_rejection("factor is not the file that was signed");
  flipped.files[0].signature.clear();
  execute("UPDATE model_versions SET manifest = $1", {models::manifest::of(flipped)->text()});
  expect_rejection("factor has no signature");
  EXPECT_EQ(*prices_.call(1, 1s), 1);
  EXPECT_EQ(*parsed, std::vector<std::string>{"20"});
}

TEST_F(a_registry, rejects_a_file_of_another_kind_and_a_model_that_nothing_runs) {
  EXPECT_TRUE(contains(add(signed_model("2", "no number")).text, "this is no model for pricing"));
  EXPECT_EQ(add({"other", "2", {{"a", "1"}}}).text,
            "this node runs no model 'other'; it runs pricing");
}

TEST_F(a_registry, stops_serving_what_a_revoked_key_has_signed_and_says_so) {
  ASSERT_FALSE(add(signed_model("2", "20")));
  activate("2");
  ASSERT_EQ(send("POST", "/v1/models/revoke", {{"id", "0000000000000001"}}).status, 200);
  EXPECT_EQ(*prices_.call(1, 1s), 1);
  EXPECT_TRUE(contains(send("GET", "/health").body,
                       "pricing runs 1.0 in place of 2: factor is signed by the key"));
  EXPECT_EQ(send("GET", "/health/ready").status, 200);
  EXPECT_EQ(send("POST", "/v1/models/trust", {{"key", key_.public_part().line()}}).status, 400);
}

TEST_F(a_registry, prevents_a_downgrade_also_under_a_new_number) {
  ASSERT_FALSE(add(signed_model("2", "20")));
  ASSERT_FALSE(add(signed_model("10", "100")));
  const auto raise = [&] {
    return send("POST", "/v1/models/lowest", {{"name", "pricing"}, {"version", "3"}}).status;
  };
  activate("2");
  EXPECT_EQ(raise(), 400);
  activate("10");
  EXPECT_EQ(raise(), 200);
  EXPECT_TRUE(contains(rollouts().activate("pricing", "2").text,
                       "the lowest allowed version of pricing is 3"));
  EXPECT_TRUE(
      contains(rollouts().roll_back("pricing").text, "the lowest allowed version of pricing is 3"));
  EXPECT_TRUE(contains(add(signed_model("11", "20")).text, "these are the files of 2"));
}

TEST_F(a_registry, serves_the_active_version_from_the_first_call_after_a_crash) {
  ASSERT_FALSE(add(signed_model("2", "20")));
  activate("2");
  world_.inject("node_crash", "from: 1s, every: 3s, lasts: 1s");
  counts responses;
  world_.load(prices_, {.rate = 200,
                        .request = [](rng&) { return 1; },
                        .on_response =
                            [&](const int&, const result<int>& response) {
                              if (response) ++responses[std::to_string(*response)];
                            }});
  EXPECT_TRUE(world_.run(10s).passed());
  EXPECT_EQ(responses.size(), 1U);
  EXPECT_GT(responses["20"], 500);
}

}  // namespace
}  // namespace troupe::test
