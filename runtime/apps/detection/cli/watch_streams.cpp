#include "runtime/apps/detection/cli/watch_streams.hpp"

#include <fmt/core.h>
#include <troupe/module.hpp>

#include "runtime/apps/detection/streams/netflow_listener.hpp"
#include "runtime/apps/detection/streams/topic_stream.hpp"

namespace troupe::detection {
namespace {

std::string kafka_problem(const node& host) {
  for (const component_health& part : host.health_report())
    if (part.name.starts_with("kafka/")) return part.reason;
  return {};
}

void note_problems(const node& host, const std::function<void()>& note_rejection,
                   const std::function<void(const std::string&)>& on_note,
                   const std::stop_token& stop) {
  std::promise<void> stopped;
  const std::future<void> end = stopped.get_future();
  const std::stop_callback on_stop(stop, [&] { stopped.set_value(); });
  bool had_problem = false;
  while (end.wait_for(std::chrono::seconds(1)) != std::future_status::ready) {
    const std::string problem = kafka_problem(host);
    if (std::exchange(had_problem, !problem.empty()) == problem.empty())
      on_note(had_problem ? fmt::format("waiting for Kafka: {}", problem) : "Kafka works again");
    note_rejection();
  }
}

}  // namespace

error watch_streams(const options& settings, stream_parts parts,
                    const std::function<void(const std::string&)>& on_note,
                    const std::stop_token& stop) try {
  const auto& own = settings.of<detection_settings>();
  if (own.topic.empty() && own.netflow.empty())
    return {errc::bad_config, "there is nothing to read: name a topic, or a port for NetFlow"};
  parts.now = [] { return std::chrono::steady_clock::now(); };
  parts.wall_time = [] { return std::chrono::system_clock::now(); };
  options quiet;
  quiet.log.level = "off";
  quiet.of<kafka_settings>() = settings.of<kafka_settings>();
  node host(quiet, {kafka_module()});
  std::vector<troupe::pipeline> inputs;
  if (!own.netflow.empty()) {
    const netflow_listener listener = listen_for_netflow(own.netflow, parts);
    inputs.push_back(add_netflow_pipeline(host, listener.source, parts));
    on_note(fmt::format("listening for NetFlow on {}", listener.endpoint));
  }
  if (!own.topic.empty()) {
    host.find_module<kafka::partition_feeds>().add_feed(feed_options_of(own),
                                                        topic_streams(own, parts));
    on_note(fmt::format("reading the topic {} in the group {}; alerts also go to {}", own.topic,
                        own.group, own.alerts_topic));
  }
  std::string last_rejection;
  const auto note_rejection = [&] {
    const std::string rejection = parts.board->counts().last_problem;
    if (std::exchange(last_rejection, rejection) != rejection) on_note(rejection);
  };
  note_problems(host, note_rejection, on_note, stop);
  drain_inputs(inputs, parts.now() + std::chrono::minutes(1));
  note_rejection();
  return {};
} catch (const std::invalid_argument& problem) {
  return {errc::bad_config, problem.what()};
}

}  // namespace troupe::detection
