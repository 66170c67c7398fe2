#include "runtime/apps/discovery/node_parts.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "actors/apps/discovery/pipeline/classifier/own_names.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "tests/runtime/discovery/cache/scripted_server.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::detail {
namespace {

class configured_parts : public testing::Test {
 protected:
  configured_parts() {
    settings.config_folder = source_path("config");
    settings.models.classifier.clear();
  }

  /// Returns an empty text if the node can start.
  [[nodiscard]] std::string start_error() const try {
    std::ignore = configured_node_parts(settings);
    return {};
  } catch (const std::runtime_error& problem) {
    return problem.what();
  }
  [[nodiscard]] error first_warming_error() const {
    error problem;
    connect_warm_source(settings.cache)(
        [&](const warm_batch& batch) { problem = batch.first_error; });
    return problem;
  }

  test::temporary_folder folder;
  options settings;
};

TEST_F(configured_parts, have_a_store_and_a_warm_source_only_for_a_cache_that_names_them) {
  const auto connections = [&] {
    const auto parts = configured_node_parts(settings);
    return std::pair(parts.connect_store != nullptr, parts.warm_from != nullptr);
  };
  EXPECT_EQ(connections(), std::pair(false, false));
  settings.cache.tier = "hybrid";
  settings.cache.warm_from = "http://127.0.0.1:1";
  EXPECT_EQ(connections(), std::pair(true, true));
  settings.cache.enabled = false;
  EXPECT_EQ(connections(), std::pair(false, false));
}

TEST_F(configured_parts, a_secret_that_cannot_be_read_prevents_the_start_and_names_its_key) {
  settings.cache.redis_password_file = settings.cache.warm_token_file = folder / "missing";
  settings.cache.warm_from = folder / "answers";
  EXPECT_EQ(start_error(), "") << "neither is needed";
  for (const auto* address : {"http://127.0.0.1:1", "https://127.0.0.1:1"}) {
    settings.cache.warm_from = address;
    EXPECT_TRUE(contains(start_error(), "cache.warm_token_file")) << address;
  }
  settings.cache.tier = "redis";
  EXPECT_TRUE(contains(start_error(), "cache.redis_password_file"));
}

TEST_F(configured_parts, the_store_sends_redis_the_password_from_its_file) {
  test::scripted_server server;
  settings.cache.tier = "redis";
  settings.cache.redis_address = "127.0.0.1";
  settings.cache.redis_port = server.port();
  settings.cache.redis_password_file = folder / "password";
  std::ofstream(settings.cache.redis_password_file) << "secret-of-the-redis-server\n";
  const auto store = connect_store(settings.cache)();
  store->start([](const store_reply&) {});
  server.accept_connection();
  EXPECT_TRUE(contains(server.receive(1000), "AUTH\r\n$26\r\nsecret-of-the-redis-server\r\n"));
}

TEST_F(configured_parts, the_file_for_warming_may_be_missing_only_if_the_node_writes_it_itself) {
  settings.cache.warm_from = folder / "answers";
  EXPECT_EQ(first_warming_error().code, errc::bad_input);
  for (const auto* other : {"saved", "answers.new", "answer", "copy/answers"}) {
    settings.cache.save_to = folder / other;
    EXPECT_EQ(first_warming_error().code, errc::bad_input) << other;
  }
  settings.cache.save_to = settings.cache.warm_from;
  EXPECT_EQ(first_warming_error(), error{});
}

TEST_F(configured_parts, a_classifier_is_optional_but_one_that_is_named_must_exist) {
  EXPECT_TRUE(configured_node_parts(settings).model_note.starts_with("no classifier model"));
  settings.models.classifier = "missing.model";
  EXPECT_TRUE(contains(start_error(), "/config/models/missing.model"));
}

TEST_F(configured_parts, without_a_configuration_folder_only_absolute_paths_name_a_model) {
  settings.models.grammar = settings.config_folder + "/models/grammar.model";
  settings.models.classifier = "classifier.model";
  settings.config_folder.clear();
  EXPECT_TRUE(configured_grammar_model(settings).has_value());
  EXPECT_EQ(*configured_classifier_model(settings), nullptr);
}

TEST_F(configured_parts, the_classifier_and_its_own_names_are_part_of_the_model_version) {
  const auto without_classifier = configured_node_parts(settings).model_version;
  settings.models.classifier = "classifier.model";
  const auto plain = configured_node_parts(settings);
  EXPECT_EQ(plain.model_note, "");
  EXPECT_NE(plain.model_version, without_classifier);
  settings.models.names = folder / "names";
  EXPECT_TRUE(start_error().starts_with(settings.models.names));
  std::ofstream(settings.models.names)
      << classifier::encode_own_names(std::vector<classifier::own_name>{{"meter", {}}});
  EXPECT_NE(configured_node_parts(settings).model_version, plain.model_version);
}

TEST_F(configured_parts,
       the_content_of_the_own_names_is_part_of_the_model_version_but_not_their_path) {
  settings.models.classifier = "classifier.model";
  const auto version_with = [&](const std::string& file, const std::string& name) {
    settings.models.names = folder / file;
    std::ofstream(settings.models.names)
        << classifier::encode_own_names(std::vector<classifier::own_name>{{name, {}}});
    return configured_node_parts(settings).model_version;
  };
  const auto version = version_with("first", "meter");
  EXPECT_NE(version_with("first", "valve"), version);
  EXPECT_EQ(version_with("second", "meter"), version);
}

TEST_F(configured_parts, relative_paths_of_all_models_start_at_the_folder_of_the_models) {
  settings.models.classifier = "classifier.model";
  settings.models.names = "missing.names";
  EXPECT_TRUE(contains(start_error(), "/config/models/missing.names"));
  settings.models.grammar = "own/missing.model";
  EXPECT_TRUE(contains(start_error(), "/config/models/own/missing.model"));
}

TEST_F(configured_parts, a_damaged_classifier_prevents_the_start) {
  settings.models.classifier = folder / "damaged.model";
  std::ofstream(settings.models.classifier) << "no model";
  EXPECT_NE(start_error(), "");
}

TEST_F(configured_parts, each_tier_with_a_store_needs_its_password) {
  settings.cache.redis_password_file = folder / "missing";
  for (const auto* tier : {"redis", "hybrid"}) {
    settings.cache.tier = tier;
    EXPECT_TRUE(contains(start_error(), "cache.redis_password_file")) << tier;
  }
}

TEST_F(configured_parts, an_address_with_a_password_is_rejected_with_and_without_tls_or_a_token) {
  std::ofstream(folder / "token") << "token-of-the-other-node\n";
  for (const auto& token_file : {std::string(), std::string(folder / "token")}) {
    settings.cache.warm_token_file = token_file;
    for (const auto* address : {"http://a:b@127.0.0.1:1", "https://a:b@127.0.0.1:1"}) {
      settings.cache.warm_from = address;
      EXPECT_TRUE(contains(start_error(), "a user or password")) << address;
    }
  }
}

TEST_F(configured_parts, a_source_is_a_file_unless_it_begins_with_a_scheme) {
  settings.cache.warm_token_file = folder / "missing";
  for (const auto* file : {"http-answers", "https.saved", "saved/http://answers"}) {
    settings.cache.warm_from = settings.cache.save_to = file;
    EXPECT_EQ(first_warming_error(), error{}) << file;
  }
}

}  // namespace
}  // namespace troupe::detail
