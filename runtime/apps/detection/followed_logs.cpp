#include "runtime/apps/detection/followed_logs.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>

#include "actors/apps/detection/records/record_order.hpp"

namespace troupe::detection {
namespace {

constexpr duration log_period = std::chrono::seconds(1);

log_round gather_round(const std::function<void(const sensed_sink&, stream_counts&)>& read) {
  log_round round;
  record_order order([&](flow_record&& flow) { round.flows.push_back(std::move(flow)); });
  // Only the rows of tables are joined here. A filter of copies for each round would thin out a flood in a log.
  const sensed_sink take = [&](sensed_flow&& sensed) {
    if (sensed.is_cut_by_timer) return order.add(std::move(sensed));
    round.flows.push_back(std::move(sensed.flow));
  };
  read(take, round.losses);
  order.finish();
  std::ranges::stable_sort(round.flows, {}, &flow_record::start);
  round.losses[stream_loss::repeated] = order.copies();
  return round;
}

}  // namespace

result<log_position> read_stored_position(const durable_store& database, const std::string& reader,
                                          const std::string& path) {
  const result<store::sql_rows> rows = database.query(
      "SELECT bytes, mark FROM detection_logs WHERE node = $1 AND path = $2 AND version = 1",
      {reader, path});
  if (!rows) return rows.error();
  if (rows->empty()) return log_position{};
  return log_position{
      parse_number<std::uint64_t>(rows->front().at(0)).value_or(0),
      static_cast<std::uint64_t>(parse_number<std::int64_t>(rows->front().at(1)).value_or(0))};
}

error write_stored_positions(const durable_store& database, const std::string& reader,
                             std::span<const std::string> paths,
                             std::span<const log_position> positions) {
  return database.transaction([&](store::sql_connection& connection) {
    for (std::size_t index = 0; index < paths.size(); ++index) {
      connection.execute(
          "INSERT INTO detection_logs (node, path, version, bytes, mark) VALUES ($1, $2, 1, $3, "
          "$4) ON CONFLICT (node, path) DO UPDATE SET version = 1, bytes = excluded.bytes, mark = "
          "excluded.mark",
          {reader, paths[index], static_cast<std::int64_t>(positions[index].offset),
           static_cast<std::int64_t>(positions[index].mark)});
    }
  });
}

log_round round_of_lines(const time_zone& zone, const traffic_piece& piece) {
  return gather_round([&](const sensed_sink& take, stream_counts& losses) {
    flow_lines log(zone);
    for (std::string_view rest = piece.bytes; !rest.empty();) {
      const result<flow_log::line_kind> kind = log.read(take_flow_line(rest), take);
      if (kind && *kind == flow_log::line_kind::other_event) ++losses[stream_loss::other_event];
      if (kind) continue;
      ++losses[stream_loss::unreadable];
      losses.last_problem = fmt::format("{}: {}", logs_input, kind.error().text);
    }
  });
}

class followed_logs::reader final : public pipeline_source<log_round> {
 public:
  reader(followed_logs& owner, const pipeline_context& context)
      : owner_(owner), log_(context.worker.log), now_(context.now) {}

  void read(source_output<log_round>& output) override {
    if (is_round_open_ || output.credit() == 0 || now_() < next_round_) return;
    if (owner_.parts_.must_wait && owner_.parts_.must_wait()) return;
    const bool is_first = logs_.empty();
    if (const error problem = is_first ? restore() : error{}) {
      return owner_.problems_.set(
          {fmt::format("the logs wait for their positions: {}", problem.text)});
    }
    read_problems_.clear();
    has_more_ = false;
    log_round round = gather_round(std::bind_front(&reader::read_logs, this));
    owner_.problems_.set(read_problems_);
    const bool has_moved = positions() != *owner_.acknowledged_.get();
    if (has_moved && owner_.store_ != nullptr)
      round.end = std::bind_front(write_stored_positions, *owner_.store_, owner_.node_,
                                  owner_.paths_, positions());
    is_round_open_ = is_first || has_more_ || has_moved || !round.losses.last_problem.empty();
    if (is_round_open_) output.push(std::move(round));
  }

  void acknowledge(std::span<const item_origin> /*items*/) override {
    is_round_open_ = false;
    owner_.acknowledged_.set(positions());
    // The pipeline asks again at once, and then after `log_period`. Tiny rounds would sort and join nothing.
    if (!has_more_) next_round_ = now_() + log_period / 2;
  }

 private:
  struct followed {
    std::string path;
    log_follower follower;
    bool is_unreadable = false;  // It was warned of, and has had no flow since.
  };

  [[nodiscard]] std::vector<log_position> positions() const {
    std::vector<log_position> out;
    out.reserve(logs_.size());
    for (const followed& log : logs_) out.push_back(log.follower.position());
    return out;
  }

  [[nodiscard]] result<log_position> first_position(std::size_t index) const {
    if (owner_.store_ != nullptr)
      return read_stored_position(*owner_.store_, owner_.node_, owner_.paths_[index]);
    const auto known = owner_.acknowledged_.get();
    return known->empty() ? log_position{} : known->at(index);
  }

  [[nodiscard]] error restore() {
    const auto& read_erasures = owner_.parts_.read_erasures;
    if (error problem = read_erasures ? read_erasures() : error{}) return problem;
    std::vector<followed> logs;
    for (const std::string& path : owner_.paths_) {
      const result<log_position> position = first_position(logs.size());
      if (!position) return position.error();
      logs.push_back({path, log_follower(path, *position, owner_.parts_.zone)});
    }
    logs_ = std::move(logs);
    owner_.acknowledged_.set(positions());
    return {};
  }

  // The rejection itself may quote a record, so it is not for the log.
  void warn_of_losses(followed& log, const log_follower::progress& read, bool has_flow) const {
    if (read.has_gap)
      log_.warn("log_rotated_away", {{"log", log.path}, {"reason", log_follower::gap_text}});
    if (has_flow) log.is_unreadable = false;
    if (has_flow || read.unreadable <= (read.has_gap ? 1U : 0U)) return;
    if (std::exchange(log.is_unreadable, true)) return;
    log_.warn("log_unreadable", {{"log", log.path},
                                 {"reason",
                                  "its new lines give no flow, for example without a header; GET "
                                  "/v1/threats has the last rejection"}});
  }

  void read_logs(const sensed_sink& take, stream_counts& losses) {
    for (followed& log : logs_) {
      bool has_flow = false;
      const log_follower::progress read = log.follower.read([&](sensed_flow&& sensed) {
        has_flow = true;
        take(std::move(sensed));
      });
      warn_of_losses(log, read, has_flow);
      for (const auto& [kind, name] : read.unused_fields)
        log_.info("log_field_unused", {{"log", log.path},
                                       {"kind", std::string(kind)},
                                       {"name", name.empty() ? "others" : clean_text(name)}});
      has_more_ |= read.has_more;
      losses[stream_loss::unreadable] += read.unreadable;
      losses[stream_loss::other_event] += read.other_events;
      if (!read.rejection.empty())
        losses.last_problem = fmt::format("{}: {}", log.path, read.rejection);
      if (!read.problem.empty())
        read_problems_.push_back(fmt::format("the log {}: {}", log.path, read.problem));
    }
  }

  followed_logs& owner_;
  logger log_;
  std::function<time_point()> now_;
  std::vector<followed> logs_;
  std::vector<std::string> read_problems_;  // of the latest round
  bool has_more_ = false;
  bool is_round_open_ = false;
  time_point next_round_;
};

migration followed_logs::table_step() {
  return {.sql =
              "CREATE TABLE detection_logs (node TEXT NOT NULL, path TEXT NOT NULL, version BIGINT "
              "NOT NULL, bytes BIGINT NOT NULL, mark BIGINT NOT NULL, PRIMARY KEY (node, path))",
          .keeps_older_programs = true};
}

followed_logs::followed_logs(std::vector<std::string> paths, const durable_store* store,
                             std::string node, stream_parts parts)
    : paths_(std::move(paths)), store_(store), node_(std::move(node)), parts_(std::move(parts)) {
  if (paths_.size() > max_logs)
    throw std::runtime_error(
        fmt::format("detection.logs has {} files; name at most {}", paths_.size(), max_logs));
}

source_of<log_round> followed_logs::source() {
  return {
      .make =
          [this](pipeline_context& context) { return std::make_unique<reader>(*this, context); },
      .blocks = true,
      .poll_period = log_period};
}

}  // namespace troupe::detection
