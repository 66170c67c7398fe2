#include "runtime/modules/detection/stored_past.hpp"

#include <fmt/core.h>

#include "actors/detection/network/network_past.hpp"
#include "runtime/modules/detection/streams/flow_stream.hpp"

namespace troupe::detection {
namespace {

// A row of a later format stays as it is.
void write_past_rows(store::sql_connection& connection, const std::string& input,
                     std::span<const past_row> rows) {
  std::string tuples;
  std::vector<store::sql_value> values{input};
  for (const past_row& row : rows) {
    const std::size_t used = values.size();
    tuples += fmt::format("{}($1, ${}, ${}, ${}, ${}, {}, troupe_now())", used > 1 ? ", " : "",
                          used + 1, used + 2, used + 3, used + 4, network_past::format);
    values.insert(values.end(), {row.host, row.peer, row.service, row.facts});
  }
  connection.execute_list(
      fmt::format("INSERT INTO detection_past (input, host, peer, service, facts, format, time_ms) "
                  "VALUES {} ON CONFLICT (input, host, peer, service) DO UPDATE SET facts = "
                  "excluded.facts, format = excluded.format, time_ms = excluded.time_ms WHERE "
                  "detection_past.format <= excluded.format",
                  tuples),
      values);
}

void drop_oldest_rows(store::sql_connection& connection, const std::string& input) {
  connection.execute(
      fmt::format("DELETE FROM detection_past WHERE input = $1 AND time_ms <= (SELECT time_ms FROM "
                  "detection_past WHERE input = $1 ORDER BY time_ms DESC LIMIT 1 OFFSET {})",
                  stored_past::max_rows),
      {input});
}

}  // namespace

migration stored_past::table_step() {
  return {.sql =
              "CREATE TABLE detection_past (input TEXT NOT NULL, host TEXT NOT NULL, peer TEXT "
              "NOT NULL, service TEXT NOT NULL, facts TEXT NOT NULL, format BIGINT NOT NULL, "
              "time_ms BIGINT NOT NULL, PRIMARY KEY (input, host, peer, service))",
          .keeps_older_programs = true};
}

data_declaration stored_past::declaration() {
  return {.name = table,
          .holds = "hosts of the home network, their roles, and the services that they use",
          .key = {"input", "host", "peer", "service"},
          .columns = {{"host", data_form::text, on_erasure::remove_row},
                      {"peer", data_form::text, on_erasure::remove_row}},
          .time_column = "time_ms",
          .retention = std::chrono::days(30)};
}

error stored_past::restore(flow_stream& stream) const {
  const auto rows = store_.query(
      "SELECT host, peer, service, facts, format FROM detection_past WHERE input = $1 ORDER BY "
      "time_ms",
      {stored_name_of(stream.input(), node_)});
  if (!rows) return rows.error();
  network_past past;
  std::size_t skipped = 0;
  for (const std::vector<std::string>& row : *rows) {
    if (row.at(4) != std::to_string(network_past::format) ||
        !past.add({.host = row[0], .peer = row[1], .service = row[2], .facts = row[3]}))
      ++skipped;
  }
  if (skipped > 0) {
    log_.warn("past_partly_restored",
              {{"input", stream.input()},
               {"reason", fmt::format("{} of {} rows are damaged or of a later format; their hosts "
                                      "are learned anew",
                                      skipped, rows->size())}});
  }
  return stream.restore(past);
}

// Each transaction is short, because it holds up all others.
error stored_past::write(flow_stream& stream, stream_state& state) const {
  constexpr std::size_t transaction_rows = 500;
  network_past past;
  const auto copy = [&](const pipeline& flows) { past = flows.past(state.saved_records); };
  if (error problem = stream.inspect(copy)) return problem;
  const std::string input = stored_name_of(stream.input(), node_);
  const std::vector<past_row> rows = past.rows();
  auto rest = std::span(rows).last(std::min<std::size_t>(rows.size(), max_rows));
  while (!rest.empty()) {
    const auto part = rest.first(std::min(rest.size(), transaction_rows));
    rest = rest.subspan(part.size());
    const auto work = [&](store::sql_connection& connection) {
      write_past_rows(connection, input, part);
      if (rest.empty()) drop_oldest_rows(connection, input);
    };
    if (error problem = store_.transaction(work)) return problem;
  }
  state.saved_records = past.records;
  return {};
}

// An input that began while the store was down must not replace weeks by minutes, so it reads first.
void stored_past::transfer(flow_stream& stream, stream_state& state) {
  error problem = state.is_restored ? error{} : restore(stream);
  state.is_restored = !problem;
  if (!problem) problem = write(stream, state);
  const std::lock_guard hold(problem_lock_);
  problems_.erase(stream.input());
  if (!problem) return;
  log_.warn(state.is_restored ? "past_not_saved" : "past_not_restored",
            {{"input", stream.input()}, {"reason", problem.text}});
  problems_[stream.input()] = fmt::format("the past of {} is not {}: {}", stream.input(),
                                          state.is_restored ? "saved" : "restored", problem.text);
}

void stored_past::begin(flow_stream& stream) {
  const std::lock_guard hold(transfer_lock_);
  transfer(stream, streams_[&stream]);
}

void stored_past::save() {
  const std::lock_guard hold(transfer_lock_);
  for (auto& [stream, state] : streams_) transfer(*stream, state);
}

void stored_past::end(flow_stream& stream) {
  const std::lock_guard hold(transfer_lock_);
  transfer(stream, streams_[&stream]);
  streams_.erase(&stream);
  const std::lock_guard hold_problems(problem_lock_);
  problems_.erase(stream.input());
}

error stored_past::between_transfers(const std::function<error()>& erase) {
  const std::lock_guard hold(transfer_lock_);
  return erase();
}

std::vector<std::string> stored_past::problems() const {
  const std::lock_guard hold(problem_lock_);
  std::vector<std::string> out;
  out.reserve(problems_.size());
  for (const auto& [input, text] : problems_) out.push_back(text);
  return out;
}

}  // namespace troupe::detection
