// A graceful stop has one drain time for all kinds of accepted work.

#include <troupe/cluster.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/error.hpp>
#include <troupe/group.hpp>
#include <troupe/ids.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/result.hpp>
#include <troupe/service.hpp>
#include <troupe/task.hpp>
#include <troupe/topic.hpp>
#include <troupe/worker.hpp>

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

/// Works for as many milliseconds as a request says, and counts it. An empty one only reads.
struct toiler {
  int count = 0;

  task<note> operator()(note job, call_context& context) {
    if (job.text.empty()) co_return save();
    co_await context.sleep(std::stoi(job.text) * 1ms);
    ++count;
    co_return save();
  }
  [[nodiscard]] note save() const { return {std::to_string(count)}; }
  void restore(const note& saved) { count = std::stoi(saved.text); }
};

class a_graceful_stop : public outbox_fixture {
 protected:
  /// Calls `give_work` just before "n1" stops. Its next release has no services.
  void stop_after(const std::function<void()>& give_work, const std::function<void()>& check) {
    world_->at(1s, [this, give_work] {
      begin_ = clock_.client()->now();
      give_work();
    });
    cluster_->deploy(1010ms, [](group& /*node*/, cluster_handle& /*members*/) {}, {"n1"});
    play(1min, check);
  }
  /// Starts "n1" with these services, and measures when it has ended.
  void start_with(const cluster_simulation::installer& install) {
    start(1, [this, install](group& node, cluster_handle& members) {
      install(node, members);
      const auto note_end = [this](void* /*null*/) { length_ = clock_.client()->now() - begin_; };
      node.add_workers("witness", [note_end](worker_context& /*context*/) {
        return [end = std::shared_ptr<void>(nullptr, note_end)](const int& value) { return value; };
      });
    });
    clock_ = cluster_->service<note, note>("n1", "clock");
  }
  service<note, success> add_reader(group& node, duration cost) {
    return node.add_function("reader",
                             [this, cost](const note& /*event*/, call_context& context) {
                               context.simulated_cost(cost);
                               ++handled_;
                             },
                             {.blocking = true});
  }
  void publish(int count) {
    for (; count > 0; --count) EXPECT_FALSE(news_->publish({"event"}));
  }
  void add_node_with_toilers() {
    cluster_->add_node("n2", [](group& /*node*/, cluster_handle& members) {
      members.add_keyed<toiler>("toilers");
    });
  }
  void send_jobs(int count, const std::string& milliseconds, const std::string& key = "k") {
    for (; count > 0; --count)
      EXPECT_FALSE((cluster_->service<note, note>("n1", "toilers", key).send({milliseconds})));
  }
  int count_of(const std::string& key = "k") {
    const result<note> response = cluster_->service<note, note>("n2", "toilers", key).call({}, 5s);
    return response ? std::stoi(response->text) : -1;
  }
  /// Starts two nodes with toilers, and returns a key of "n1".
  std::string start_toilers() {
    start_with(
        [](group& /*node*/, cluster_handle& members) { members.add_keyed<toiler>("toilers"); });
    add_node_with_toilers();
    wait(2s);
    for (std::string key = "k";; key += 'k') {
      EXPECT_EQ(ask("toilers", key, "0"), "1");
      wait(1s);
      if (cluster_->handle("n1").view().keys > 0) return key;
    }
  }

  service<note, note> clock_;
  std::optional<topic<note>> news_;
  time_point begin_;
  duration length_{0};
  int handled_ = 0;
};

TEST_F(a_graceful_stop, is_quick_without_work) {
  start_with([this](group& node, cluster_handle& members) {
    news_.emplace(members, "news").subscribe("reading", add_reader(node, 1ms));
    node.every(10ms, "ticks", [] {});
  });
  stop_after([this] { publish(1); }, [this] { EXPECT_LT(length_, 1s); });
  EXPECT_EQ(handled_, 1);
}

TEST_F(a_graceful_stop, delivers_the_buffers_of_a_topic) {
  start_with([this](group& node, cluster_handle& members) {
    news_.emplace(members, "news").subscribe("reading", add_reader(node, 100ms));
  });
  stop_after([this] { publish(200); }, [this] { EXPECT_EQ(handled_, 200); });
}

TEST_F(a_graceful_stop, ends_after_25_seconds) {
  start_with([this](group& node, cluster_handle& members) {
    news_.emplace(members, "news").subscribe("reading", add_reader(node, 100ms));
  });
  stop_after([this] { publish(1000); }, [this] { EXPECT_NEAR(handled_, 250, 3); });
}

TEST_F(a_graceful_stop, takes_the_events_of_a_topic_through_a_full_inlet) {
  start_with([this](group& node, cluster_handle& members) {
    const pipeline_inlet<note> inlet(2);
    add_pipeline(node, "copying", inlet.source(), stage("read", add_reader(node, 100ms)),
                 sink_function<success>([](const success& /*response*/) {}), {.max_items = 1});
    news_.emplace(members, "news").subscribe("piped", inlet);
  });
  stop_after([this] { publish(100); }, [this] { EXPECT_EQ(handled_, 100); });
}

TEST_F(a_graceful_stop, takes_an_event_from_an_accepted_request_and_rejects_others) {
  service<note, success> author;
  error late;
  start_with([&](group& node, cluster_handle& members) {
    news_.emplace(members, "news").subscribe("reading", add_reader(node, 1s));
    author =
        node.add_function("author", [this](note event, call_context& context) -> task<success> {
          co_await context.sleep(10s);
          EXPECT_FALSE(news_->publish(event));
          co_return success{};
        });
  });
  world_->at(5s, [&] { late = news_->publish({"late"}); });
  stop_after([&] { EXPECT_FALSE(author.send({"event"})); }, [this] { EXPECT_EQ(handled_, 1); });
  EXPECT_EQ(late.code, errc::stopping);
}

TEST_F(a_graceful_stop, keeps_an_inlet_open_for_the_events_of_accepted_requests_and_no_longer) {
  service<note, success> author;
  start_with([&](group& node, cluster_handle& members) {
    const pipeline_inlet<note> inlet(10);
    const auto take = [this](const note& event) {
      if (event.text == "100") return error{errc::bad_input, "it is held"};
      ++handled_;
      return error{};
    };
    add_pipeline(node, "copying", inlet.source(), pipeline_stages<note>(),
                 sink_function<note>(take));
    news_.emplace(members, "news").subscribe("piped", inlet);
    author =
        node.add_function("author", [this](note event, call_context& context) -> task<success> {
          co_await context.sleep(std::stoi(event.text) * 1ms);
          EXPECT_FALSE(news_->publish(event));
          co_return success{};
        });
  });
  const auto give_work = [&] {
    for (const char* delay : {"50", "100", "3000"}) EXPECT_FALSE(author.send({delay}));
  };
  stop_after(give_work, [this] { EXPECT_LT(length_, 5s); });
  EXPECT_EQ(handled_, 2);
}

TEST_F(a_graceful_stop, does_not_wait_for_items_that_nothing_will_take) {
  const pipeline_inlet<int> held(10);
  const pipeline_inlet<int> removed(10);
  group* host = nullptr;
  start_with([&](group& node, cluster_handle& /*members*/) {
    host = &node;
    const auto failing = [](errc code) {
      return sink_function<int>([code](int /*item*/) { return error{code, "no"}; });
    };
    add_pipeline(node, "held", held.source(), pipeline_stages<int>(), failing(errc::bad_input),
                 {.max_items = 2});
    add_pipeline(node, "removed", removed.source(), pipeline_stages<int>(),
                 failing(errc::unavailable));
  });
  for (int item = 0; item < 5; ++item) EXPECT_FALSE(held.offer(item) || removed.offer(item));
  wait(1s);
  host->remove("removed");
  stop_after([] {}, [this] { EXPECT_LT(length_, 1s); });
}

TEST_F(a_graceful_stop, waits_for_its_sends_to_another_node_however_slow_each_is) {
  start_with([](group& /*node*/, cluster_handle& /*members*/) {});
  add_node_with_toilers();
  wait(2s);
  stop_after([this] { send_jobs(4, "5000"); }, [this] { EXPECT_EQ(count_of(), 4); });
}

TEST_F(a_graceful_stop, empties_a_mailbox_before_the_entity_moves) {
  const std::string key = start_toilers();
  stop_after([&] { send_jobs(20, "1000", key); }, [&] { EXPECT_EQ(count_of(key), 21); });
}

TEST_F(a_graceful_stop, moves_the_state_of_an_entity_whose_mailbox_outlasts_it) {
  const std::string key = start_toilers();
  stop_after([&] { send_jobs(40, "1000", key); }, [&] { EXPECT_NEAR(count_of(key), 24, 1); });
}

TEST_F(a_graceful_stop, moves_the_last_state_of_an_entity_whose_handler_outlasts_it) {
  const std::string key = start_toilers();
  stop_after([&] { send_jobs(1, "50000", key); }, [&] { EXPECT_EQ(count_of(key), 1); });
}

}  // namespace
}  // namespace troupe::outbox_tests
