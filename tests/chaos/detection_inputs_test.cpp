#include <troupe/detection_input.hpp>
#include <troupe/kafka_pipeline.hpp>
#include <troupe/module.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/privacy.hpp>
#include <troupe/simulation.hpp>
#include <troupe/support/text.hpp>

#include <arpa/inet.h>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <fstream>

#include "runtime/apps/detection/detection_module.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"
#include "runtime/apps/detection/streams/netflow_listener.hpp"
#include "runtime/apps/detection/streams/partition_progress.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

/// NetFlow 5 with the attempts of 10.1.0.7 at some ports of 10.2.0.7, or with their rejections.
traffic_piece scan_datagram(std::uint32_t first_port, std::uint32_t ports, bool is_response) {
  std::string bytes;
  const auto add = [&](std::initializer_list<std::uint32_t> words) {
    for (const std::uint32_t word : words)
      for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(word >> shift);
  };
  add({0x50000 + ports, 2000, 1'700'000'000, 0, 0, 0});
  for (std::uint32_t port = first_port; port < first_port + ports; ++port) {
    if (is_response) add({0x0A020007, 0x0A010007, 0, 0, 1, 40, 1000, 1010, port << 16U | 40'000});
    if (!is_response) add({0x0A010007, 0x0A020007, 0, 0, 1, 40, 1000, 1010, 40'000U << 16U | port});
    add({is_response ? 0x140600U : 0x020600U, 0, 0});
  }
  return {bytes, "router"};
}

std::string scan_lines(int first_port, int ports) {
  std::string lines;
  for (int port = first_port; port < first_port + ports; ++port) {
    lines += fmt::format(
        R"({{"ts":1700000000.{0:02},"id.orig_h":"10.1.0.7","id.orig_p":40000,"id.resp_h":"10.2.0.7",)"
        R"("id.resp_p":{0},"proto":"tcp","duration":0.01,"conn_state":"REJ","orig_pkts":1,)"
        R"("orig_ip_bytes":40,"resp_pkts":1,"resp_ip_bytes":40}})"
        "\n",
        port);
  }
  return lines;
}

class simulated_detection : public testing::Test {
 protected:
  static simulation_options setup() {
    simulation_options out;
    out.settings.config_folder = source_path("config");
    out.settings.of<detection_settings>() = {
        .netflow = "2055", .topic = "flows", .logs = {"conn.log"}};
    out.settings.of<privacy_settings>().wait = 3s;
    return out;
  }

  group& start(const detection_sources& sources, const replaced_topics& topics = {}) {
    return world.node("shop", {replaced_detection_module(sources), replaced_kafka_module(topics),
                               store_module(), privacy_module()});
  }
  [[nodiscard]] std::string body_of(const std::string& path) {
    return world.request("shop", {.path = path})->body;
  }
  [[nodiscard]] nlohmann::json threats() { return nlohmann::json::parse(body_of("/v1/threats")); }
  [[nodiscard]] std::string acknowledged(const std::string& name) {
    const std::string metrics = body_of("/metrics");
    const std::size_t series =
        metrics.find(concat({"acknowledged_total{pipeline=\"detection_", name}));
    const std::size_t value = metrics.find("} ", series) + 2;
    return series == std::string::npos ? "0"
                                       : metrics.substr(value, metrics.find('\n', value) - value);
  }
  void kill_at(const std::string& time, const std::string& name) {
    world.inject("crash", fmt::format("how: kill, from: {}, target: '*/services/{}'", time, name));
  }
  void offer_at(duration time, const std::vector<traffic_piece>& pieces) {
    world.at(time, [this, pieces] {
      for (const traffic_piece& piece : pieces) EXPECT_FALSE(inlet.offer(piece));
    });
  }
  void play(duration time, bool has_crash) {
    const simulation_report report = world.run(time);
    EXPECT_TRUE(report.passed()) << report;
    EXPECT_EQ(report.restarts > 0, has_crash);
  }

  const pipeline_inlet<traffic_piece> inlet{100};
  simulation world{setup()};
};

TEST_F(simulated_detection, joins_directions_of_netflow_between_which_its_worker_has_crashed) {
  start({.netflow = inlet.source()});
  offer_at(1s, {scan_datagram(1, 20, false), scan_datagram(21, 20, false), {scan_lines(50, 1)}});
  world.at(2500ms, [&] { EXPECT_EQ(acknowledged("netflow"), "1"); });
  kill_at("3s", "detection_netflow");
  offer_at(5s, {scan_datagram(1, 20, true), scan_datagram(21, 20, true)});
  world.at(7s, [&] {
    EXPECT_EQ(acknowledged("netflow"), "5");
    EXPECT_EQ(threats()["records"], 40);
    EXPECT_EQ(threats()["dropped"]["unreadable"], 1);
    EXPECT_EQ(threats()["incidents"][0]["source"], "10.1.0.7");
  });
  play(8s, true);
}

TEST_F(simulated_detection, acknowledges_a_lone_direction_after_five_quiet_seconds) {
  start({.netflow = inlet.source()});
  offer_at(1s, {scan_datagram(1, 1, false)});
  world.at(5900ms, [&] { EXPECT_EQ(acknowledged("netflow"), "0"); });
  world.at(6400ms, [&] { EXPECT_EQ(acknowledged("netflow"), "1"); });
  play(7s, false);
}

TEST_F(simulated_detection, leaves_a_quarter_of_the_credit_to_the_source_and_drains_the_rest) {
  group& node = start({});
  const troupe::pipeline flows =
      add_pipeline(node, "flows", inlet.source(), pipeline_stages<traffic_piece>(),
                   world.find_module<detection_handle>("shop").input("own"), {.max_items = 4});
  for (std::uint32_t port = 1; port <= 10; ++port) offer_at(1s, {scan_datagram(port, 1, false)});
  world.at(3s, [&] {
    EXPECT_EQ(flows.status().acknowledged, 7U);
    EXPECT_EQ(threats()["records"], 7);
    flows.drain();
  });
  world.at(3100ms, [&] { EXPECT_EQ(threats()["records"], 10); });
  play(4s, false);
}

TEST_F(simulated_detection, reads_logs_through_a_crash_that_brings_no_erased_host_back) {
  start({.logs = inlet.source()});
  offer_at(1s, {{scan_lines(1, 40) + "no flow\n"}});
  world.inject("crash", "how: kill, from: 2s, every: 8s, target: '*/services/detection_logs'");
  offer_at(3s, {{}});
  world.at(4s, [&] {
    EXPECT_PRED2(contains, body_of("/v1/threats/hosts"), "10.1.0.7");
    EXPECT_EQ(threats()["dropped"]["unreadable"], 1);
    const auto response = world.request("shop", {.method = "POST",
                                                 .path = "/v1/privacy/erase",
                                                 .headers = {{"Content-Type", "text/plain"}},
                                                 .body = "10.1.0.7"});
    EXPECT_EQ(response->status, 200) << response->body;
  });
  offer_at(11s, {{}});
  world.at(12s, [&] {
    EXPECT_EQ(acknowledged("logs"), "3");
    EXPECT_EQ(threats()["records"], 40);
    EXPECT_FALSE(contains(body_of("/v1/threats/hosts") + body_of("/v1/threats"), "10.1.0.7"));
  });
  play(13s, true);
}

TEST_F(simulated_detection, finds_a_scan_in_a_topic_whose_worker_crashes_in_the_middle_of_it) {
  const pipeline_inlet<kafka_record> records(100);
  std::vector<std::string> written;
  start({}, {.sources = {{"flows", records.source()}},
             .on_write = [&](const std::string& topic, const kafka_record& record) {
               written.push_back(concat({topic, " ", record.key}));
             }});
  const auto offer = [&](int first, int last) {
    for (int port = first; port <= last; ++port)
      EXPECT_FALSE(records.offer({.offset = port, .value = scan_lines(port, 1)}));
  };
  world.at(1s, [&] { offer(1, 5); });
  kill_at("3s", "kafka_feed_1");
  world.at(5s, [&] { offer(6, 40); });
  world.at(9s, [&] {
    EXPECT_EQ(written, std::vector<std::string>{"troupe-alerts 10.1.0.7"});
    EXPECT_EQ(threats()["incidents"][0]["flows"], 26);  // from the 15th port on
  });
  play(10s, true);
}

stream_parts parts_without_engines() {
  return {.make_options = [](const std::string&) { return pipeline_options(); },
          .wall_time = [] { return std::chrono::system_clock::time_point(); }};
}

TEST_F(simulated_detection, saves_the_past_and_the_position_of_a_log_only_after_its_reports) {
  const test::temporary_folder folder;
  std::ofstream(folder / "conn.log") << scan_lines(1, 3);
  group& node = start({});
  const auto& database = world.find_module<durable_store>("shop");
  const auto positions = [&] { return *database.query("SELECT bytes FROM detection_logs"); };
  const auto failure = std::make_shared<error>(error{errc::unavailable, "the disk is full"});
  const auto past = std::make_shared<stored_past>(database, "shop", logger(), address_pseudonyms(),
                                                  [failure] { return *failure; });
  stream_parts parts = parts_without_engines();
  parts.on_begin = std::bind_front(&stored_past::begin, past);
  parts.on_end = std::bind_front(&stored_past::end, past);
  parts.is_simulated = true;
  followed_logs logs({folder / "conn.log"}, &database, "shop");
  add_pipeline(node, "logs", logs.source(), pipeline_stages<log_round>(), logs_sink(parts));
  kill_at("2s", "logs");
  world.at(4s, [&] {
    past->save();
    EXPECT_EQ(parts.board->counts().records, 6U);
    EXPECT_TRUE(positions().empty());
    EXPECT_TRUE(database.query("SELECT 1 FROM detection_past")->empty());
    *failure = {};
    past->save(stored_past::scope::new_positions);
    EXPECT_EQ(positions(), store::sql_rows{{std::to_string(scan_lines(1, 3).size())}});
  });
  play(5s, true);
}

TEST_F(simulated_detection, acknowledges_a_piece_of_a_program_only_when_its_threat_is_stored) {
  group& node = start({});
  const auto failure = std::make_shared<error>(error{errc::unavailable, "the disk is full"});
  stream_parts parts = world.find_module<threats_module>("shop").streams();
  parts.store_reports = [failure] { return *failure; };
  const troupe::pipeline flows = add_pipeline(
      node, "flows", inlet.source(), pipeline_stages<traffic_piece>(), stream_sink(parts, "own"));
  offer_at(1s, {{scan_lines(1, 14)}});
  offer_at(2s, {{scan_lines(15, 1)}});
  world.at(4s, [&] {
    EXPECT_EQ(flows.status().acknowledged, 1U);
    *failure = {};
  });
  world.at(5s, [&] { EXPECT_EQ(flows.status().acknowledged, 2U); });
  play(6s, false);
}

TEST(the_checkpoint_of_a_partition, covers_no_record_of_a_topic_that_was_created_anew) {
  partition_progress progress({.offset = 10, .mark = 500});
  EXPECT_TRUE(progress.covers({.offset = 9, .time_ms = 500}));
  EXPECT_FALSE(progress.covers({.offset = 10, .time_ms = 500}));
  EXPECT_FALSE(progress.covers({.offset = 9, .time_ms = 501}));
  progress.add({.offset = 5});
  const position_writer of_old_topic = progress.writer({});
  progress.add({.offset = 0});
  EXPECT_FALSE(progress.covers({.offset = 1}));
  EXPECT_FALSE(of_old_topic());
  EXPECT_EQ(progress.stored_offset(), 0);
}

TEST_F(simulated_detection, writes_no_copy_of_the_past_that_an_erasure_has_overtaken) {
  start({});
  const auto& database = world.find_module<durable_store>("shop");
  const auto has_rows = [&] { return !database.query("SELECT 1 FROM detection_past")->empty(); };
  stored_past past(database, "shop", {});
  stream_parts parts = parts_without_engines();
  parts.on_begin = std::bind_front(&stored_past::begin, &past);
  int erasures = 1;
  flow_stream stream(parts, "own", [&](const std::function<void(error)>& message) {
    message({});
    if (erasures-- == 1) {
      EXPECT_FALSE(past.outdating_copies([] { return error{}; }));
    }
  });
  EXPECT_FALSE(stream.read_any(scan_lines(1, 40), "", {}));
  past.save();
  EXPECT_FALSE(has_rows());
  past.save();
  EXPECT_TRUE(has_rows());
}

TEST(a_visit_of_streams, reaches_the_others_and_never_runs_late_if_one_is_busy) {
  const stream_parts parts = parts_without_engines();
  std::function<void(error)> waiting;
  const flow_stream busy(parts, "one", [&](auto message) { waiting = std::move(message); });
  const flow_stream idle(parts, "two", [](const auto& message) { message({}); });
  std::string visited;
  const auto note = [&](std::size_t, flow_stream& stream) { visited += stream.input(); };
  EXPECT_EQ(visit_streams(*parts.running->get(), note, 0s).text,
            "the input one is busy; try again");
  waiting({});
  EXPECT_EQ(visited, "two");
}

TEST(a_visit_of_streams, leaves_out_one_that_ends_but_only_once_it_has_saved_its_past) {
  const stream_parts parts = parts_without_engines();
  std::optional<flow_stream> stream;
  error worker_end{errc::unavailable, "the worker has ended"};
  stream.emplace(parts, "one", [&](const auto& message) { message(worker_end); });
  const auto listed = parts.running->get();
  const auto never = [](std::size_t, flow_stream&) { ADD_FAILURE(); };
  EXPECT_EQ(visit_streams(*listed, never, 0s).code, errc::unavailable);
  stream.reset();
  EXPECT_FALSE(visit_streams(*listed, never, 0s));
  worker_end = {};
  EXPECT_FALSE(visit_streams(*listed, never, 0s));
  EXPECT_TRUE(parts.running->get()->empty());
}

void send_datagrams(const std::string& endpoint, const std::string& bytes, int count) {
  sockaddr_in target{};
  target.sin_family = AF_INET;
  target.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  target.sin_port = htons(static_cast<std::uint16_t>(std::stoi(endpoint.substr(10))));
  const int sender = ::socket(AF_INET, SOCK_DGRAM, 0);
  for (int index = 0; index < count; ++index) {
    EXPECT_GT(::sendto(sender, bytes.data(), bytes.size(), 0, reinterpret_cast<sockaddr*>(&target),
                       sizeof target),
              0);
  }
  ::close(sender);
}

/// Crashes its worker for each datagram "poison".
struct allergic_sink final : pipeline_sink<traffic_piece> {
  explicit allergic_sink(published<int>& counter) : crashes(counter) {}
  void write(const traffic_piece& piece, const item_info& /*info*/, write_receipt done) override {
    is_poisoned = piece.bytes == "poison";
    if (!is_poisoned) done();
  }
  void flush() override {
    if (!is_poisoned) return;
    crashes.update([](int& count) { ++count; });
    throw std::runtime_error("poisoned");
  }
  published<int>& crashes;
  bool is_poisoned = false;
};

TEST(the_socket_for_netflow, outlives_crashes_and_counts_each_datagram_that_it_drops) {
  const stream_parts parts = parts_without_engines();
  const netflow_listener listener = listen_for_netflow("0", parts);
  published<int> crashes;
  options settings;
  settings.log.level = "off";
  node host(settings);
  const time_point deadline = std::chrono::steady_clock::now() + 60s;
  send_datagrams(listener.endpoint, "poison", 1);
  // Nobody reads during the third start of the worker, so the buffer of at most 32 MiB runs over.
  const auto make = [&](pipeline_context&) {
    if (*crashes.get() == 2) {
      send_datagrams(listener.endpoint, std::string(60'000, 'x'), 600);
      crashes.set(3);
    }
    return std::make_unique<allergic_sink>(crashes);
  };
  const troupe::pipeline flows =
      add_pipeline(host, "flows", listener.source, pipeline_stages<traffic_piece>(),
                   sink_of<traffic_piece>{.make = make});
  ASSERT_TRUE(crashes.wait_until(deadline, [](int count) { return count == 3; }));
  drain_inputs({&flows, 1}, deadline);
  const std::uint64_t overruns = parts.board->counts()[stream_loss::overrun];
  EXPECT_GT(overruns, 0U);
  EXPECT_EQ(flows.status().dropped, overruns + 1);
  EXPECT_EQ(flows.status().acknowledged, 600 - overruns);
  EXPECT_NO_THROW(static_cast<void>(listen_for_netflow(listener.endpoint, parts)));
}

TEST(the_socket_for_netflow, is_emptied_by_a_drain_that_has_credit_for_less) {
  const netflow_listener listener = listen_for_netflow("0", parts_without_engines());
  send_datagrams(listener.endpoint, "flows", 20);
  options settings;
  settings.log.level = "off";
  node host(settings);
  published<bool> is_ordered;
  const time_point deadline = std::chrono::steady_clock::now() + 60s;
  const auto await_order = [&](const traffic_piece&) {
    is_ordered.wait_until(deadline, std::identity());
  };
  const troupe::pipeline flows =
      add_pipeline(host, "flows", listener.source, pipeline_stages<traffic_piece>(),
                   sink_function<traffic_piece>(await_order), {.max_items = 2});
  flows.drain();
  is_ordered.set(true);
  drain_inputs({&flows, 1}, deadline);
  EXPECT_EQ(flows.status().acknowledged, 20U);
}

}  // namespace
}  // namespace troupe::detection
