#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/support/text.hpp>
#include <troupe/topic.hpp>

#include <future>

#include "runtime/cluster/topics/topic_buffer.hpp"
#include "tests/chaos/outbox/outbox_fixture.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

class a_topic : public outbox_fixture {
 protected:
  /// Each node has the subscriptions "all", which records under the node's name, and "any".
  void start_topic(std::size_t nodes, const topic_options& settings = {}) {
    start(nodes, [this, settings](group& node, cluster_handle& members) {
      const std::string self = members.view().self;
      const topic<note> added(members, "news", settings);
      topics_.insert_or_assign(self, added);
      added.subscribe("all", recorder(node, self), {.on_each_node = true});
      added.subscribe("any", recorder(node, "any"));
      members.add_keyed<diary>("diaries", {.recovery = key_recovery::store});
      add_scripted_keys(members, 100, [this, added](const note& request, const key_context& key) {
        if (key.name() != "reader") return added.publish_stored(key, request);
        if (request.text == "+") added.subscribe_stored("senders", key);
        if (request.text == "-") added.unsubscribe_stored("senders", key);
        seen_["reader"] += request.text;
        return error{};
      });
    });
  }
  service<note, success> recorder(group& node, const std::string& name) {
    return node.add_function(name, [this, name](const note& event) { seen_[name] += event.text; });
  }
  const topic<note>& news(const std::string& node = "n1") { return topics_.at(node); }
  void publish(const std::string& letters, const std::string& node = "n1") {
    for (const char letter : letters) EXPECT_FALSE(news(node).publish({{letter}}));
    wait(1s);
  }
  void publish_stored(const std::string& letters) {
    for (const char letter : letters) EXPECT_EQ(ask("senders", "author", {letter}), "ok");
    wait(5s);
  }
  int metric(const std::string& node, const std::string& series) {
    const std::string text = world_->request(node, {.path = "/metrics"})->body;
    return std::stoi(text.substr(text.find(' ', text.find(concat({"\ntroupe_topic_", series})))));
  }
  int dropped(const std::string& reason, const std::string& node = "n1") {
    return metric(node, concat({"dropped_total{reason=\"", reason}));
  }
  void inject_faults() {
    world_->inject("partition", "how: alone, target: 'n3/*', from: 2s, lasts: 5s");
    world_->inject("node_crash", "target: 'n2/*', from: 10s, down: 1s");
    world_->inject("latency", "kind: link, delay: 20ms, lasts: 15s");
    world_->inject("crash",
                   "when: after, share: 20%, target: '*topic-news/*workers/*', lasts: 15s");
  }
  void TearDown() override {
    topics_.clear();
    outbox_fixture::TearDown();
  }

  std::map<std::string, topic<note>> topics_;
  std::map<std::string, std::string> seen_;
};

bool has_no_letter_twice(const std::string& text) {
  return std::set(text.begin(), text.end()).size() == text.size();
}

TEST_F(a_topic, reaches_each_subscription_once_and_in_order_until_that_ends) {
  start_topic(3);
  publish("abc");
  news("n2").unsubscribe("all");
  news("n2").unsubscribe("any");
  publish("de", "n2");
  EXPECT_EQ(seen_,
            (decltype(seen_){{"any", "abcde"}, {"n1", "abcde"}, {"n2", "abc"}, {"n3", "abcde"}}));
  EXPECT_EQ(metric("n2", "published_total"), 2);
  EXPECT_EQ(metric("n2", "delivered_total"), 3);
}

TEST_F(a_topic, feeds_keys_and_pipelines) {
  start_topic(1);
  const auto diaries = cluster_->handle("n1").service<note, note>("diaries");
  news().subscribe("fixed", diaries.for_key("k"));
  news().subscribe("by_text", diaries, [](const note& event) {
    return event.text == "!" ? throw std::runtime_error("a bug") : event.text;
  });
  const pipeline_inlet<note> inlet(10);
  const pipeline copying =
      add_pipeline(world_->node("n1"), "copying", inlet.source(), stage("write", diaries),
                   sink_function<note>([](const note&) {}), {.ordered = true});
  news().subscribe("piped", inlet, [](const note&) { return "piped"; });
  publish("a!ba");
  EXPECT_EQ(ask("diaries", "k"), "a!ba");
  EXPECT_EQ(ask("diaries", "a"), "aa");
  EXPECT_EQ(ask("diaries", "piped"), "a!ba");
  EXPECT_EQ(dropped("failed"), 1);
}

TEST_F(a_topic, counts_what_a_subscriber_never_reads_and_serves_the_others) {
  start_topic(2);
  const auto deaf = world_->node("n2").add_function(
      "deaf", [open = std::vector<reply<note>>()](const note&, const reply<note>& respond) mutable {
        open.push_back(respond);
      });
  news("n2").subscribe("deaf", deaf, {.max_buffered = 3, .concurrent = 2, .deadline = 5s});
  wait(1s);
  publish("abcdefghi");
  EXPECT_EQ(seen_["n2"], "abcdefghi");
  EXPECT_EQ(dropped("full", "n2"), 4);
  wait(6s);
  EXPECT_EQ(dropped("failed", "n2"), 2);
  news("n2").unsubscribe("deaf");
  wait(1s);
  EXPECT_EQ(dropped("stopped", "n2"), 1);
}

TEST_F(a_topic, outwaits_the_rate_limit_of_a_subscriber_in_order_until_the_deadline) {
  start_topic(1);
  const auto limited = [this](const std::string& name) {
    return world_->node("n1").add_function(
        name, [this, name](const note& event) { seen_[name] += event.text; },
        {.rate_limit = {.total = 1, .total_burst = 1}});
  };
  news().subscribe("patient", limited("patient"));
  news().subscribe("hasty", limited("hasty"), {.deadline = 100ms});
  wait(1s);
  publish("abcd");
  wait(5s);
  EXPECT_EQ(seen_["patient"], "abcd");
  EXPECT_EQ(seen_["hasty"], "a");
  EXPECT_EQ(dropped("failed"), 3);
}

TEST_F(a_topic, does_not_blame_a_subscriber_whose_node_stops) {
  start_topic(1);
  news().subscribe("leaving",
                   world_->node("n1").add_function("leaving", [](const note&) -> result<note> {
                     return error{errc::stopping, "the node is stopping"};
                   }));
  wait(1s);
  publish("a");
  EXPECT_EQ(dropped("stopped"), 1);
  EXPECT_EQ(dropped("failed"), 0);
}

TEST_F(a_topic, keeps_a_bounded_buffer_for_a_node_that_stands_still) {
  start_topic(3, {.max_buffered = 3});
  world_->inject("pause", "target: 'n3/*', from: 1s, lasts: 500ms");
  for (char letter = 'a'; letter <= 'f'; ++letter)
    world_->at(1100ms + (letter - 'a') * 50ms,
               [this, letter] { EXPECT_FALSE(news().publish({{letter}})); });
  play(3s, [this] { EXPECT_EQ(dropped("full"), 2); });
  EXPECT_EQ(seen_["n2"], "abcdef");
  EXPECT_EQ(seen_["n3"], "abcd");
}

TEST(a_topic_of_real_nodes, keeps_the_order_of_a_burst) {
  constexpr int events = 2000;
  const test::temporary_folder folder;
  std::promise<int> events_in_order;
  options settings;
  settings.log.level = "error";
  settings.store.file = folder / "store";
  settings.cluster.listen = "127.0.0.1:0";
  settings.cluster.heartbeat_interval = 1s;
  cluster_node reader(settings);
  const auto count = [&events_in_order, next = 0](const note& event) mutable {
    if (event.text == std::to_string(next)) ++next;
    if (event.text.empty()) events_in_order.set_value(next);
  };
  topic<note>(reader, "news").subscribe("count", reader.add_function("count", count));
  settings.cluster.join = reader.view().address;
  cluster_node author(settings);
  const topic<note> news(author, "news");
  const auto knows_subscription = [](const cluster_member& member) {
    return std::ranges::count(member.services, "topic-news/one-count") == 1;
  };
  ASSERT_TRUE(author.wait_until(
      [&](const cluster_view& view) {
        return std::ranges::any_of(view.members, knows_subscription);
      },
      1min));
  for (int number = 0; number < events; ++number)
    EXPECT_FALSE(news.publish({std::to_string(number)}));
  EXPECT_FALSE(news.publish({}));
  std::future<int> counted = events_in_order.get_future();
  ASSERT_EQ(counted.wait_for(1min), std::future_status::ready);
  EXPECT_EQ(counted.get(), events);
}

TEST(the_buffer_of_a_topic, holds_16_mib) {
  cluster::topic_buffer buffer(10);
  EXPECT_TRUE(buffer.push(std::string(cluster::topic_buffer::max_bytes, 'a')));
  EXPECT_FALSE(buffer.push("b"));
  EXPECT_EQ(buffer.pop().size(), 16U << 20U);
  EXPECT_TRUE(buffer.push("b"));
}

TEST_F(a_topic, delivers_nothing_twice_under_faults_and_recovers) {
  start_topic(3);
  inject_faults();
  for (char letter = '0'; letter <= 'z'; ++letter)
    world_->at((letter - '0') * 300ms,
               [this, letter] { EXPECT_FALSE(news().publish({{letter}})); });
  play(25s, [this] { EXPECT_GT(dropped("unconfirmed"), 0); });
  for (const char* name : {"any", "n1", "n2", "n3"})
    EXPECT_TRUE(has_no_letter_twice(seen_[name]) && seen_[name].ends_with("xyz")) << seen_[name];
}

TEST_F(a_topic, gives_stored_subscriptions_each_event_once_under_faults_and_others_at_most_once) {
  start_topic(3, {.stored = true});
  for (const char* key : {"a", "b", "c", "a"})
    EXPECT_FALSE(news().subscribe_stored("diaries", key, 10s));
  inject_faults();
  world_->inject("store_stall", "from: 13s, lasts: 3s");
  const std::string letters = "abcdefghijklmnopqrstuvwxy";
  std::function<void(std::size_t)> publish_from = [&](std::size_t index) {
    if (index == letters.size()) return;
    const note event{{letters[index]}};
    cluster_->service<note, note>("n1", "senders", "author")
        .with_attributes({.idempotency_key = event.text})
        .call(event, 20s, [&, index](const result<note>& response) {
          publish_from(response ? index + 1 : index);
        });
  };
  world_->inject("store_stall", "name: slow, delay: 200ms, lasts: 13s");
  world_->at(0s, [&] { publish_from(0); });
  play(70s, [&] {
    publish_stored("z");
    for (const char* key : {"a", "b", "c"}) EXPECT_EQ(ask("diaries", key), letters + 'z');
  });
  for (const char* name : {"any", "n1", "n2", "n3"})
    EXPECT_TRUE(has_no_letter_twice(seen_[name]) && seen_[name].ends_with('z')) << seen_[name];
}

TEST_F(a_topic, lets_a_key_subscribe_in_its_handler) {
  start_topic(1, {.stored = true});
  for (const char* order : {"+", "-"}) {
    EXPECT_EQ(ask("senders", "reader", order), "ok");
    wait(1s);
    publish_stored("ab");
  }
  EXPECT_EQ(seen_["reader"], "+ab-");
  EXPECT_EQ(seen_["any"], "abab");
}

TEST_F(a_topic, goes_on_without_a_stored_subscriber_until_its_backlog_is_full) {
  start_topic(1, {.stored = true, .max_outbox = 3, .max_backlog = 99});
  static_cast<void>(recorder(world_->node("n1"), "gone"));
  EXPECT_FALSE(news().subscribe_stored("gone", "", 10s));
  EXPECT_FALSE(news().subscribe_stored("diaries", "k", 10s));
  EXPECT_EQ(
      news().subscribe_stored("diaries", "third", 10s).text,
      "the topic 'news' has at most 2 stored subscriptions: end one, or raise its max_outbox");
  world_->node("n1").remove("gone");
  const std::string many(99, 'x');
  publish_stored(many);
  publish_stored("abc");
  EXPECT_EQ(ask("diaries", "k"), many + "a");
  EXPECT_FALSE(news().unsubscribe_stored("gone", "", 10s));
  EXPECT_FALSE(news().subscribe_stored("diaries", "third", 10s));
  wait(30s);
  EXPECT_EQ(ask("diaries", "k"), many + "abc");
}

TEST_F(a_topic, rejects_another_type) {
  using number = google::protobuf::Int64Value;
  start_topic(1, {.stored = true});
  EXPECT_FALSE(news().subscribe_stored("diaries", "k", 10s));
  std::optional<topic<number>> numbers;
  cluster_->add_node("n2", [&](group& node, cluster_handle& members) {
    numbers.emplace(members, "news", topic_options{.stored = true});
    node.add_function("sums", [](const number&) {});
    node.add_function("texts", [](const note&) {});
  });
  wait(1s);
  EXPECT_FALSE(numbers->publish({}));
  wait(1s);
  EXPECT_TRUE(seen_.empty());
  EXPECT_EQ(dropped("unconfirmed", "n2"), 2);
  EXPECT_EQ(numbers->subscribe_stored("sums", "", 10s).text,
            "the topic 'news' has events of the type google.protobuf.BytesValue, not "
            "google.protobuf.Int64Value: use another topic for these");
  EXPECT_EQ(
      numbers->subscribe_stored("texts", "", 10s).text,
      "the service 'texts' cannot subscribe to 'news': it must take google.protobuf.Int64Value "
      "and have a serializable response");
}

TEST_F(a_topic, rejects_what_is_beyond_its_limits) {
  start_topic(1, {.stored = true});
  const std::string largest(max_topic_event_bytes - 4, 'a');  // without its tag and length
  EXPECT_FALSE(news().publish({largest}));
  const std::string largest_stored(16'384 - 3, 'a');
  EXPECT_EQ(ask("senders", "author", largest_stored), "ok");
  EXPECT_EQ(news().publish({largest + 'a'}).code, errc::too_large);
  EXPECT_EQ(ask("senders", "author", largest_stored + 'a'), "too_large");
  wait(2s);
  EXPECT_EQ(seen_["any"].size(), largest.size() + largest_stored.size());
  for (const auto& [name, key] : {std::pair("typo", ""), std::pair("diaries", "")})
    EXPECT_EQ(news().subscribe_stored(name, key, 1s).code, errc::bad_input);
  EXPECT_EQ(news().subscribe_stored("any", "k", 1s).code, errc::bad_input);

  cluster_handle& members = cluster_->handle("n1");
  for (const std::string& name : std::vector<std::string>{"", "news", "a/b", std::string(65, 'a')})
    EXPECT_THROW(topic<note>(members, name), std::invalid_argument) << name;
  const topic<note> plain(members, std::string(64, 'a'));
  EXPECT_THROW(static_cast<void>(plain.subscribe_stored("any", "", 1s)), std::logic_error);
  const service<note, note> nobody;
  EXPECT_THROW(news().subscribe("all", nobody), std::invalid_argument);
  EXPECT_THROW(plain.subscribe("idle", nobody, {.concurrent = 0}), std::invalid_argument);
  EXPECT_THROW(plain.unsubscribe("unknown"), std::invalid_argument);
  const auto subscribe_many = [&] {
    for (int number = 0; number < 400; ++number)
      plain.subscribe(std::to_string(number).append(60, 'a'), nobody);
  };
  EXPECT_THROW(subscribe_many(), std::length_error);
  EXPECT_NO_THROW(cluster_->add_node("n2", [](group&, cluster_handle&) {}));
}

}  // namespace
}  // namespace troupe::outbox_tests
