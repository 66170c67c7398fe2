#include "runtime/modules/detection/followed_logs.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>

#include <algorithm>

namespace troupe::detection {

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

error followed_logs::restore() {
  std::vector<followed> logs;
  for (const std::string& path : paths_) {
    const result<store::sql_rows> rows =
        store_ == nullptr ? store::sql_rows()
                          : store_->query(
                                "SELECT bytes, mark FROM detection_logs WHERE node = $1 "
                                "AND path = $2 AND version = 1",
                                {node_, path});
    if (!rows) return rows.error();
    log_position position;
    if (!rows->empty()) {
      position = {
          parse_number<std::uint64_t>(rows->front().at(0)).value_or(0),
          static_cast<std::uint64_t>(parse_number<std::int64_t>(rows->front().at(1)).value_or(0))};
    }
    logs.push_back({path, log_follower(path, position), position});
  }
  logs_ = std::move(logs);
  return {};
}

error followed_logs::save() {
  for (followed& log : logs_) {
    const log_position position = log.follower.position();
    if (store_ == nullptr || position == log.saved) continue;
    const auto write = [&](store::sql_connection& connection) {
      connection.execute(
          "INSERT INTO detection_logs (node, path, version, bytes, mark) VALUES ($1, $2, 1, $3, "
          "$4) "
          "ON CONFLICT (node, path) DO UPDATE SET version = 1, bytes = excluded.bytes, mark = "
          "excluded.mark",
          {node_, log.path, static_cast<std::int64_t>(position.offset),
           static_cast<std::int64_t>(position.mark)});
    };
    if (error problem = store_->transaction(write)) return problem;
    log.saved = position;
  }
  return {};
}

bool followed_logs::read_round(flow_stream& stream, std::vector<std::string>& problems) {
  std::vector<flow_record> flows;
  record_order order([&](flow_record&& flow) { flows.push_back(std::move(flow)); });
  // Only single directions are joined here. A filter of copies for each round would thin out a flood.
  const sensed_sink take = [&](sensed_flow&& sensed) {
    if (sensed.exporter != 0) return order.add(std::move(sensed));
    flows.push_back(std::move(sensed.flow));
  };
  stream_counts losses;
  bool has_more = false;
  for (followed& log : logs_) {
    const log_follower::progress read = log.follower.read(take);
    has_more |= read.has_more;
    losses[stream_loss::unreadable] += read.unreadable;
    losses[stream_loss::other_event] += read.other_events;
    if (!read.rejection.empty())
      losses.last_problem = fmt::format("{}: {}", log.path, read.rejection);
    if (read.has_gap)
      parts_.log.warn("log_rotated_away", {{"log", log.path}, {"reason", log_follower::gap_text}});
    if (!read.problem.empty())
      problems.push_back(fmt::format("the log {}: {}", log.path, read.problem));
  }
  order.finish();
  std::ranges::stable_sort(flows, {}, &flow_record::start);
  losses[stream_loss::repeated] = order.copies();
  stream.read_logs(flows, losses);
  rounds_ += std::chrono::seconds(1);
  for (const incident& opened : stream.evaluate(rounds_)) stream.alert(opened);
  return has_more;
}

void followed_logs::read(const std::stop_token& stop) try {
  if (const error problem = logs_.empty() ? restore() : error{})
    return problems_.set({fmt::format("the logs wait for their positions: {}", problem.text)});
  for (bool has_more = true; has_more && !stop.stop_requested();) {
    if (!stream_) stream_ = std::make_unique<flow_stream>(parts_, logs_input);
    std::vector<std::string> problems;
    has_more = read_round(*stream_, problems);
    // Engines abstain during a stop, so the next start reads this round again.
    if (const error problem = stop.stop_requested() ? error{} : save())
      problems.push_back(fmt::format("the positions of the logs are not saved: {}", problem.text));
    problems_.set(std::move(problems));
  }
} catch (...) {
  // What was read and not evaluated is read again.
  stream_.reset();
  logs_.clear();
  throw;
}

}  // namespace troupe::detection
