#include "runtime/apps/detection/streams/topic_stream.hpp"

#include <fmt/core.h>

#include "actors/apps/detection/base/direction.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"
#include "runtime/apps/detection/streams/partition_progress.hpp"
#include "runtime/apps/detection/streams/replay_window.hpp"

namespace troupe::detection {
namespace {

class topic_stream final : public kafka::partition_handler {
 public:
  topic_stream(const detection_settings& settings, const stream_parts& parts,
               std::int32_t partition, const stream_post& post)
      : to_line_(settings.alerts_format == "eve" ? to_eve_line : to_json_line),
        parts_(parts),
        window_(settings.replay),
        stream_(parts, fmt::format("{}/{}", settings.topic, partition), post,
                std::bind_front(&replay_window::add_time, &window_)),
        progress_(earlier_checkpoint()) {}

  kafka::outcome process(std::span<const kafka_record> batch,
                         const std::stop_token& /*stop*/) override try {
    if (failure_) std::rethrow_exception(failure_);
    // The topic had these already, but the owner that wrote them was lost before its checkpoint.
    for (const auto& [index, opened] : std::exchange(unreported_, {})) stream_.alert(opened);
    reach_end_of_batch();
    if (parts_.must_wait && parts_.must_wait())
      return {.problem = full_backlog_text,
              .retry_after = std::chrono::seconds(1),
              .keep_from = keep_from_};
    const bool is_covered = !batch.empty() && progress_.covers(batch.front());
    kafka::outcome out = read(batch, is_covered);
    for (const incident& opened : stream_.evaluate(parts_.now())) {
      if (has_store() && !is_covered) unreported_.emplace(out.outputs.size(), opened);
      out.outputs.push_back(output_of(opened, out.outputs.size()));
    }
    has_new_position_ = has_store() && out.done > 0;
    reach_end_of_batch();
    const std::int64_t first = window_.first_offset();
    out.keep_from = keep_from_ = has_store() ? std::min(first, progress_.stored_offset()) : first;
    return out;
  } catch (...) {
    // Some flows are counted and not evaluated. A second attempt would skip them as repeated, and commit them.
    failure_ = std::current_exception();
    throw;
  }

 private:
  [[nodiscard]] bool has_store() const { return parts_.write_position != nullptr; }

  // If it cannot be read, threats are reported twice rather than never.
  [[nodiscard]] log_position earlier_checkpoint() const {
    if (!has_store()) return {};
    const result<log_position> position = parts_.read_position(stream_.input());
    if (position) return *position;
    parts_.log.warn("position_not_restored",
                    {{"input", stream_.input()}, {"reason", position.error().text}});
    return {};
  }

  // It stops at the earlier checkpoint, so that each incident is on one side of it.
  [[nodiscard]] kafka::outcome read(std::span<const kafka_record> batch, bool is_covered) {
    kafka::outcome out;
    for (const kafka_record& record : batch) {
      if (progress_.covers(record) != is_covered) break;
      progress_.add(record);
      window_.begin_record(record.offset);
      std::optional<traffic_time> arrival;
      if (record.time_ms >= 0 && record.time_ms < max_traffic_time / std::chrono::milliseconds(1))
        arrival = std::chrono::milliseconds(record.time_ms);
      if (const error problem = stream_.read_any(record.value, record.key.substr(0, 100), arrival))
        out.rejected.push_back({out.done, problem.text});
      ++out.done;
    }
    return out;
  }

  void reach_end_of_batch() {
    if (unreported_.empty() && std::exchange(has_new_position_, false))
      stream_.reach(progress_.writer(std::bind_front(parts_.write_position, stream_.input())));
  }

  // Windows that were rebuilt may find an incident a little sooner or later. Evidence that is this near would
  // have joined it anyway.
  [[nodiscard]] kafka::output output_of(const incident& opened, std::size_t index) {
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
            .on_published = [this, opened, index] {
              stream_.alert(opened);
              unreported_.erase(index);
              reach_end_of_batch();
            }};
  }

  std::string (*to_line_)(const incident&, std::string_view);
  stream_parts parts_;
  replay_window window_;
  flow_stream stream_;
  partition_progress progress_;
  std::map<std::size_t, incident> unreported_;  // of the last batch, by the index of their output
  std::optional<std::int64_t> keep_from_;
  bool has_new_position_ = false;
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
