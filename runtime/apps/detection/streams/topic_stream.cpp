#include "runtime/apps/detection/streams/topic_stream.hpp"

#include <fmt/core.h>

#include "actors/apps/detection/base/direction.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"
#include "runtime/apps/detection/streams/replay_window.hpp"

namespace troupe::detection {
namespace {

class topic_stream final : public kafka::partition_handler {
 public:
  topic_stream(const detection_settings& settings, const stream_parts& parts,
               std::int32_t partition, const stream_post& post)
      : to_line_(settings.alerts_format == "eve" ? to_eve_line : to_json_line),
        now_(parts.now),
        window_(settings.replay),
        stream_(parts, fmt::format("{}/{}", settings.topic, partition), post,
                std::bind_front(&replay_window::add_time, &window_)) {}

  kafka::outcome process(std::span<const kafka_record> batch,
                         const std::stop_token& /*stop*/) override try {
    if (failure_) std::rethrow_exception(failure_);
    kafka::outcome out;
    for (const kafka_record& record : batch) {
      window_.begin_record(record.offset);
      std::optional<traffic_time> arrival;
      if (record.time_ms >= 0 && record.time_ms < max_traffic_time / std::chrono::milliseconds(1))
        arrival = std::chrono::milliseconds(record.time_ms);
      if (const error problem = stream_.read_any(record.value, record.key.substr(0, 100), arrival))
        out.rejected.push_back({out.done, problem.text});
      ++out.done;
    }
    for (const incident& opened : stream_.evaluate(now_()))
      out.outputs.push_back(output_of(opened));
    out.keep_from = window_.first_offset();
    return out;
  } catch (...) {
    // Some flows are counted and not evaluated. A second attempt would skip them as repeated, and commit them.
    failure_ = std::current_exception();
    throw;
  }

 private:
  // Windows that were rebuilt may find an incident a little sooner or later. Evidence that is this near would
  // have joined it anyway.
  [[nodiscard]] kafka::output output_of(const incident& opened) const {
    using std::chrono::seconds;
    constexpr std::int64_t margin_seconds = 900;
    const std::string host = (is_about_target(opened.kind) ? opened.target : opened.source).text();
    // A grave rule is no repeat of the milder incident that it has ended.
    const bool is_grave_rule =
        opened.level >= severity::high && opened.reasons.front().engine == engine_kind::rules;
    return {.key = host,
            .value = to_line_(opened, stream_.input()),
            .id = fmt::format("{}/{}/{}/{}", stream_.input(), name_of(opened.kind), host,
                              is_grave_rule ? name_of(opened.level) : ""),
            .span = {opened.first_seen / seconds(1) - margin_seconds,
                     opened.last_seen / seconds(1) + margin_seconds},
            .on_published = [this, opened] { stream_.alert(opened); }};
  }

  std::string (*to_line_)(const incident&, std::string_view);
  std::function<time_point()> now_;
  replay_window window_;
  flow_stream stream_;
  std::exception_ptr failure_;
};

}  // namespace

kafka_feed_options feed_options_of(const detection_settings& settings) {
  if (settings.alerts_topic.empty())
    throw std::invalid_argument("detection.alerts_topic is empty, but only there are alerts safe");
  return {.topic = settings.topic,
          .group = settings.group,
          .output_topic = settings.alerts_topic,
          .dead_letter_topic = settings.dead_letter_topic,
          .recall = 10'000};
}

kafka::handler_factory topic_streams(const detection_settings& settings,
                                     const stream_parts& parts) {
  return [settings, parts](std::int32_t partition, const kafka::worker_post& post) {
    return std::make_unique<topic_stream>(settings, parts, partition, post);
  };
}

}  // namespace troupe::detection
