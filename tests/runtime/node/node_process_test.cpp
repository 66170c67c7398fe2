// The parts of a node that a simulation replaces: threads, the log file, and the process itself.

#include <troupe/module/external_request.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/thread_priority.hpp>

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <thread>

#include "runtime/node/node_core.hpp"
#include "runtime/node/process_identity.hpp"
#include "runtime/node/scheduler.hpp"
#include "tests/runtime/node/recorded_log.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

std::string content_of(const std::string& file) {
  std::ifstream stream(file);
  return {std::istreambuf_iterator<char>(stream), {}};
}

TEST(process_identity, consists_of_boot_id_namespace_and_start_time_whatever_the_name_is) {
  std::ifstream stat_file("/proc/self/stat");
  const lines fields{std::istream_iterator<std::string>(stat_file), {}};
  auto boot = content_of("/proc/sys/kernel/random/boot_id");
  boot.pop_back();
  struct stat pid_namespace {};
  ASSERT_EQ(::stat("/proc/self/ns/pid", &pid_namespace), 0);
  std::array<char, 16> name{};
  prctl(PR_GET_NAME, name.data());
  prctl(PR_SET_NAME, "a) b (c) d");
  const auto identity = detail::process_identity(getpid());
  prctl(PR_SET_NAME, name.data());
  EXPECT_EQ(identity, boot + " " + std::to_string(pid_namespace.st_ino) + " " + fields.at(21));
}

TEST(process_identity, is_empty_without_such_a_process) {
  EXPECT_EQ(detail::process_identity(-1), "");
}

TEST(thread_priority, changes_the_policy_or_the_nice_level_of_the_calling_thread_only) {
  const auto current = [] {
    return std::pair(sched_getscheduler(0), getpriority(PRIO_PROCESS, 0));
  };
  const auto before = current();
  const auto after = [&](const char* priority) {
    auto out = before;
    std::thread([&] {
      set_thread_priority(priority);
      out = current();
    }).join();
    return out;
  };
  EXPECT_EQ(after("normal"), before);
  EXPECT_EQ(after("nice"), std::pair(before.first, 19));
  EXPECT_EQ(after("idle"), std::pair(SCHED_IDLE, before.second));
  EXPECT_EQ(current(), before);
}

TEST(actor_world, has_the_threads_and_the_throughput_of_the_settings) {
  detail::actor_world world({.scheduler_threads = 3, .max_throughput = 7});
  const detail::foreign_thread_guard guard;
  EXPECT_EQ(world.system.scheduler().num_workers(), 3U);
  EXPECT_EQ(world.system.scheduler().max_throughput(), 7U);
  EXPECT_TRUE(contains(world.system.render(make_error(errc::overloaded, "busy")), "overloaded"));
}

TEST(actor_world, only_the_threads_of_its_pool_are_shared_and_are_its_execution_units) {
  detail::actor_world other({});
  detail::actor_world world({});
  const detail::foreign_thread_guard guard;
  const auto properties = [&] {
    return std::array{detail::on_shared_thread(), detail::current_unit(world.system) != nullptr,
                      detail::current_unit(other.system) != nullptr};
  };
  awaited_value<std::array<bool, 3>> of_actor;
  world.system.spawn([&] { of_actor.set(properties()); });
  world.system.await_all_actors_done();
  EXPECT_EQ(of_actor.wait_until({}), (std::array{true, true, false}));
  std::thread([&] {
    EXPECT_EQ(properties(), (std::array{false, false, false}));
    detail::mark_thread_as_shared();
    EXPECT_EQ(properties(), (std::array{true, false, false}));
  }).join();
}

/// Belongs to the configuration of an actor system, which is destroyed after the system.
class end_signal final : public caf::thread_hook {
 public:
  explicit end_signal(std::shared_ptr<awaited_value<bool>> ended) : ended_(std::move(ended)) {}
  ~end_signal() override { ended_->set(true); }
  end_signal(const end_signal&) = delete;
  end_signal& operator=(const end_signal&) = delete;

  void init(caf::actor_system&) override {}
  void thread_started() override {}
  void thread_terminates() override {}

 private:
  std::shared_ptr<awaited_value<bool>> ended_;
};

class threaded_node : public ::testing::Test {
 protected:
  threaded_node() {
    settings_.objectives.clear();
    settings_.log.file = folder_ / "log";
  }

  const temporary_folder folder_;
  options settings_;
  std::shared_ptr<recorded_log> log_ = std::make_shared<recorded_log>();
  std::shared_ptr<awaited_value<bool>> system_ended_ = std::make_shared<awaited_value<bool>>();
  detail::system_extension signal_end_ = [this](caf::actor_system_config& config) {
    config.add_thread_hook<end_signal>(system_ended_);
  };
};

TEST_F(threaded_node, has_the_metrics_of_its_process_and_ends_its_actor_system_when_it_stops) {
  detail::node_core node(settings_, {}, {.extend_system = signal_end_});
  const auto page = node.metrics_text();
  for (const auto* series : {"\nprocess_resident_memory_bytes ", "\ntroupe_log_lines_lost_total "})
    EXPECT_TRUE(contains(page, series)) << series;
  EXPECT_FALSE(system_ended_->ready());
  node.stop();
  EXPECT_TRUE(system_ended_->ready());
  EXPECT_FALSE(node.left_actors());
}

TEST_F(threaded_node, leaves_its_actor_system_behind_while_the_program_keeps_an_actor) {
  detail::running_tree tree({.stop_time = 1ms}, logger(log_), signal_end_, std::nullopt);
  auto kept = tree.system().spawn([]() -> caf::behavior { return {[](int) {}}; });
  tree.begin_stop();
  tree.stop([] {});
  EXPECT_TRUE(tree.left_actors());
  EXPECT_EQ(log_->take(), lines{"error actor_system_left_behind reason=the program still uses "
                                "actors that it has spawned itself"});
  kept = nullptr;
  EXPECT_FALSE(system_ended_->wait_until(std::chrono::steady_clock::now() + 100ms));
}

TEST_F(threaded_node, does_not_start_without_its_log_file) {
  std::ofstream(folder_ / "file") << "no folder";
  settings_.log.file = folder_ / "file/log";
  EXPECT_THROW(detail::node_core(settings_, {}), std::runtime_error);
}

TEST_F(threaded_node, a_reload_moves_its_log_unless_the_new_file_cannot_be_written) {
  {
    detail::node_core node(settings_, {});
    settings_.log.file = folder_ / "log/below_a_file";
    EXPECT_EQ(node.reload(settings_).error().code, errc::bad_config);
    settings_.log.file = folder_ / "next";
    EXPECT_TRUE(node.reload(settings_));
  }
  EXPECT_TRUE(contains(content_of(folder_ / "next"), "node_stopped"));
}

TEST_F(threaded_node, a_failed_reload_leaves_its_log_where_the_last_successful_one_put_it) {
  {
    detail::node_core node(settings_, {});
    settings_.log.file = folder_ / "next";
    EXPECT_TRUE(node.reload(settings_));
    EXPECT_FALSE(node.reload(error{errc::bad_config, "line 3 is odd"}));
  }
  EXPECT_TRUE(contains(content_of(folder_ / "next"), "reload_failed"));
}

TEST_F(threaded_node, says_so_if_a_failed_reload_cannot_reopen_its_log_either) {
  settings_.log.file = folder_ / "logs/log";
  {
    detail::node_core node(settings_, {});
    std::filesystem::rename(folder_ / "logs", folder_ / "moved");
    std::ofstream(folder_ / "logs") << "no folder";
    EXPECT_FALSE(node.reload(error{errc::bad_config, "line 3 is odd"}));
  }
  EXPECT_TRUE(contains(content_of(folder_ / "moved/log"), "log_not_reopened"));
}

}  // namespace
}  // namespace troupe::test
