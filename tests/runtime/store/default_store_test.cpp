// Which file a program gets that names none. An older release is a store that names the shared file, and records nothing.

#include "runtime/store/default_store.hpp"

#include <troupe/cluster.hpp>
#include <troupe/error.hpp>
#include <troupe/options.hpp>
#include <troupe/sql.hpp>
#include <troupe/store.hpp>

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>

#include "runtime/shared/program_identity.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/shared_state.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::store {
namespace {

using namespace std::chrono_literals;

class default_stores : public testing::Test {
 protected:
  /// The executable exists from now on.
  [[nodiscard]] default_store start(const std::string& executable,
                                    const std::string& lone_node = "troupe") const {
    const std::filesystem::path path = folder_ / executable;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path, std::ios::app).close();
    return {state_, {.program = {path}, .lone_node = lone_node}, 60s};
  }
  /// Starts the program with one stored service, and returns its file or the text of its error.
  [[nodiscard]] std::string run(const std::string& executable, const std::string& service,
                                const std::string& lone_node = "troupe") const {
    default_store program = start(executable, lone_node);
    const error problem = program.claim(data_kind::lease, service);
    return problem ? problem.text : program.file();
  }
  [[nodiscard]] std::string own(const std::string& name) const {
    return state_ / "programs" / name / "store.sqlite";
  }
  [[nodiscard]] durable_store older_release() const {
    return durable_store({.file = shared_, .timeout = 60s});
  }
  static void deposit(const durable_store& store, const std::string& service,
                      const std::string& node = "troupe") {
    ASSERT_FALSE(store.acquire(service + ":ann", node + "#1f", 0s)->put("state", "500"));
  }
  static bool names_the_key(const std::string& text) { return contains(text, "store.file"); }

  test::temporary_folder folder_;
  const std::filesystem::path state_ = folder_ / "troupe";
  const std::string shared_ = state_ / "store.sqlite";
};

TEST_F(default_stores, each_program_has_its_own_file_whether_or_not_troupe_has_run) {
  EXPECT_EQ(start("bank").file(), own("bank"));
  EXPECT_FALSE(exists(state_));
  EXPECT_EQ(run("bank", "accounts"), own("bank"));
  EXPECT_EQ(run("bin/troupe", "accounts"), shared_);
  deposit(older_release(), "accounts");
  EXPECT_EQ(run("game", "accounts"), own("game"));
  EXPECT_EQ(run("other/troupe", "accounts"), shared_);
}

TEST_F(default_stores, a_namesake_is_rejected_but_a_new_release_or_a_move_is_not) {
  EXPECT_EQ(run("bank-1.9/main", "accounts"), own("main"));
  EXPECT_EQ(run("bank-1.10/main", "accounts"), own("main"));
  EXPECT_PRED1(names_the_key, run("game/main", "accounts"));
  std::filesystem::remove(folder_ / "bank-1.10/main");
  EXPECT_EQ(run("shop/releases/41/main", "accounts"), own("main"));
  EXPECT_EQ(run("shop/releases/42/main-v2.0", "accounts"), own("main"));
  EXPECT_EQ(run("main2", "accounts"), own("main2"));
}

TEST_F(default_stores, a_program_takes_over_its_old_data_where_a_rollback_finds_them) {
  deposit(older_release(), "accounts");
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_EQ(run("game", "accounts", "game"), own("game"));
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_EQ(older_release().get("accounts:ann", "state")->value, "500");
  EXPECT_EQ(*older_release().schema_version(), 2U);
}

TEST_F(default_stores, no_program_begins_empty_beside_data_that_another_has_only_inherited) {
  deposit(older_release(), "accounts");
  EXPECT_EQ(run("game", "accounts"), shared_);
  EXPECT_EQ(run("game", "scores"), shared_);
  deposit(older_release(), "scores");
  EXPECT_PRED1(names_the_key, run("bank", "accounts"));
  EXPECT_PRED1(names_the_key, run("bank", "accounts", ""));
  EXPECT_EQ(run("bank", "scores"), own("bank"));
}

TEST_F(default_stores, nobody_takes_the_file_over_while_an_older_release_has_it_open) {
  std::optional<durable_store> running = older_release();
  deposit(*running, "accounts");
  deposit(*running, "scores");
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_EQ(run("game", "scores"), shared_);
  EXPECT_PRED2(contains, run("shop", "accounts"), "which the program 'bank' uses");
  EXPECT_EQ(running->setting(":owner:1")->value, std::nullopt);
  deposit(*running, "accounts");
  running.reset();
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_EQ(run("game", "scores"), shared_);
  EXPECT_EQ(run("chat", "rooms"), own("chat"));
}

TEST_F(default_stores, old_data_that_the_owner_does_not_use_are_an_error_for_their_program) {
  deposit(older_release(), "accounts");
  deposit(older_release(), "scores");
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_PRED1(names_the_key, run("game", "scores"));
  EXPECT_EQ(run("game", "score"), own("game"));
}

TEST_F(default_stores, a_node_of_another_name_neither_reads_old_data_nor_takes_them_away) {
  deposit(older_release(), "accounts", "bank");
  EXPECT_PRED1(names_the_key, run("game", "accounts", "game"));
  EXPECT_EQ(run("chat", "rooms", "chat"), own("chat"));
  EXPECT_EQ(run("bin/troupe", "models"), shared_);
  EXPECT_EQ(run("bank", "accounts", "bank"), shared_);
}

TEST_F(default_stores, entities_of_two_nodes_belong_to_a_cluster_and_to_no_node_alone) {
  deposit(older_release(), "accounts", "bank");
  ASSERT_FALSE(older_release().acquire("accounts:ben", "game#2a", 0s)->put("state", "7"));
  EXPECT_PRED2(contains, run("bank", "accounts", "bank"), "a node named 'game'");
  EXPECT_EQ(run("bank", "accounts", ""), shared_);
}

TEST_F(default_stores, the_old_tables_of_a_module_are_not_left_behind) {
  {
    const durable_store old = older_release();
    old.implementation()->modules = {
        {.name = "stock", .migrations = {{.sql = "CREATE TABLE items (name TEXT)"}}}};
    ASSERT_TRUE(old.query("SELECT 1"));
  }
  EXPECT_EQ(run("bank", "accounts"), shared_);
  EXPECT_PRED1(names_the_key, start("shop").claim(data_kind::module, "stock").text);
  EXPECT_FALSE(start("shop").claim(data_kind::module, "orders"));
}

TEST_F(default_stores, a_shared_file_that_cannot_be_read_is_not_taken_for_an_empty_one) {
  deposit(older_release(), "accounts");
  EXPECT_EQ(run("bank", "accounts"), shared_);
  std::filesystem::rename(shared_, folder_ / "aside");
  std::ofstream(shared_) << "This is no database.";
  default_store bank = start("bank");
  default_store game = start("game");
  EXPECT_THROW(bank.enter(), sql_error);
  std::filesystem::rename(folder_ / "aside", shared_);
  EXPECT_FALSE(bank.claim(data_kind::lease, "accounts"));
  EXPECT_PRED1(names_the_key, game.claim(data_kind::lease, "scores").text);
}

TEST_F(default_stores, a_claim_that_meets_a_locked_file_is_repeated_before_the_next_use) {
  const durable_store running = older_release();
  deposit(running, "accounts");
  EXPECT_EQ(run("bank", "accounts"), shared_);
  default_store game(state_, {.program = {folder_ / "game"}}, 10ms);
  game.enter();
  ASSERT_FALSE(running.transaction([&](sql_connection& /*locked*/) {
    EXPECT_EQ(game.claim(data_kind::lease, "accounts").code, errc::unavailable);
  }));
  EXPECT_THROW(game.enter(), sql_error);
}

// NOLINTBEGIN(concurrency-mt-unsafe, misc-include-cleaner): no other thread runs
class default_store_of_this_program : public default_stores {
 protected:
  void SetUp() override {
    if (const char* value = std::getenv("XDG_STATE_HOME")) before_ = value;
    ASSERT_EQ(::setenv("XDG_STATE_HOME", (folder_ / "").c_str(), 1), 0);
  }
  void TearDown() override { ASSERT_EQ(::setenv("XDG_STATE_HOME", before_.c_str(), 1), 0); }

 private:
  std::string before_;
};
// NOLINTEND(concurrency-mt-unsafe, misc-include-cleaner)

TEST_F(default_store_of_this_program, is_named_to_a_command_that_looks_in_the_file_of_troupe) {
  const durable_store store({.timeout = 60s});
  deposit(store, "accounts");
  EXPECT_EQ(std::filesystem::path(store.settings().file),
            program_identity::of_this_process().store_file(state_));
  EXPECT_PRED2(contains, require_store(older_release()).text,
               "--set store.file=" + store.settings().file);
}

TEST_F(default_store_of_this_program, gives_no_service_or_lease_whose_old_data_it_lacks) {
  deposit(older_release(), "accounts", "bank");
  options settings;
  settings.log.level = "off";
  cluster_node node(settings);
  EXPECT_THROW(node.every_in_cluster(1h, "accounts", [](const lease&) {}), std::runtime_error);
  EXPECT_PRED1(names_the_key, node.store().acquire("accounts:ben", "me", 1s).error().text);
  EXPECT_TRUE(node.store().acquire("scores", "me", 1s));
}

}  // namespace
}  // namespace troupe::store
