#include "runtime/modules/detection/cli/watch_streams.hpp"

#include <fmt/core.h>
#include <troupe/node.hpp>

#include "runtime/modules/detection/streams/netflow_listener.hpp"
#include "runtime/modules/detection/streams/topic_stream.hpp"
#include "runtime/modules/kafka/topic_feed.hpp"

namespace troupe::detection {
namespace {

void note_problems(const std::optional<kafka::topic_feed>& feed, const stream_parts& parts,
                   std::unique_lock<std::mutex>& hold,
                   const std::function<void(const std::string&)>& on_note,
                   const std::stop_token& stop) {
  std::condition_variable_any never;
  bool had_problem = false;
  std::string last_rejection;
  while (
      !never.wait_for(hold, stop, std::chrono::seconds(1), [&] { return stop.stop_requested(); })) {
    const std::string problem = feed ? feed->status().problem : "";
    if (std::exchange(had_problem, !problem.empty()) == problem.empty())
      on_note(had_problem ? fmt::format("waiting for Kafka: {}", problem) : "Kafka works again");
    const std::string rejection = parts.board->counts().last_problem;
    if (std::exchange(last_rejection, rejection) != rejection) on_note(rejection);
  }
}

}  // namespace

error watch_streams(const options& settings, stream_parts parts,
                    const std::function<void(const std::string&)>& on_note,
                    const std::stop_token& stop) try {
  const auto& own = settings.of<detection_settings>();
  if (own.topic.empty() && own.netflow.empty())
    return {errc::bad_config, "there is nothing to read: name a topic, or a port for NetFlow"};
  // A lock, because each input of the command alerts on a task of its own.
  std::mutex printing;
  parts.on_alert = [&printing, print = std::move(parts.on_alert)](const incident& alert,
                                                                  const std::string& input) {
    const std::lock_guard hold(printing);
    if (print) print(alert, input);
  };
  const auto clock = std::make_shared<const thread_clock>();
  parts.now = [clock] { return clock->now(); };
  parts.wall_time = [] { return std::chrono::system_clock::now(); };
  options quiet;
  quiet.log.level = "off";
  node tasks(quiet);
  std::optional<netflow_listener> listener;
  std::optional<kafka::topic_feed> feed;
  std::unique_lock hold(printing);
  if (!own.netflow.empty())
    on_note(fmt::format("listening for NetFlow on {}",
                        listener.emplace(tasks, own.netflow, parts).endpoint()));
  if (!own.topic.empty()) {
    feed.emplace(settings.of<kafka_settings>(), feed_options_of(own), topic_streams(own, parts),
                 parts.log, clock);
    feed->start(tasks, "kafka_feed");
    on_note(fmt::format("reading the topic {} in the group {}; alerts also go to {}", own.topic,
                        own.group, own.alerts_topic));
  }
  note_problems(feed, parts, hold, on_note, stop);
  return {};
} catch (const std::invalid_argument& problem) {
  return {errc::bad_config, problem.what()};
}

}  // namespace troupe::detection
