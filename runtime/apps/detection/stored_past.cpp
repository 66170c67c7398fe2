#include "runtime/apps/detection/stored_past.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "actors/apps/detection/past_rows.hpp"
#include "runtime/apps/detection/past_migration.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"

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
                          used + 1, used + 2, used + 3, used + 4, past_row::latest_format);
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

void drop_oldest_rows(store::sql_connection& connection, const std::string& input,
                      std::size_t max_rows) {
  connection.execute(
      fmt::format("DELETE FROM detection_past WHERE input = $1 AND time_ms <= (SELECT time_ms FROM "
                  "detection_past WHERE input = $1 ORDER BY time_ms DESC LIMIT 1 OFFSET {})",
                  max_rows),
      {input});
}

void drop_sign_rows(store::sql_connection& connection, const std::string& input,
                    std::span<const std::string> services) {
  std::string list;
  std::vector<store::sql_value> values{input};
  for (const std::string& service : services) {
    values.emplace_back(service);
    list += fmt::format("{}${}", list.empty() ? "" : ", ", values.size());
  }
  connection.execute_list(
      fmt::format("DELETE FROM detection_past WHERE input = $1 AND service IN ({})", list), values);
}

std::string name_of_group(const std::string& input, past_group group) {
  return fmt::format("{}{}", input, limit_of(group).suffix);
}

// Each transaction is short, because it holds up all others.
template <class Item>
error in_short_transactions(const durable_store& database, std::span<Item> rest, const auto& work) {
  constexpr std::size_t transaction_rows = 500;
  while (!rest.empty()) {
    const std::span<Item> part = rest.first(std::min(rest.size(), transaction_rows));
    rest = rest.subspan(part.size());
    const auto apply = [&](store::sql_connection& connection) {
      work(connection, part, rest.empty());
    };
    if (error problem = database.transaction(apply)) return problem;
  }
  return {};
}

error write_group(const durable_store& database, const address_pseudonyms& pseudonyms,
                  const std::string& input, past_group group, std::span<past_row> rows) {
  const std::string name = name_of_group(input, group);
  const std::size_t max_rows = limit_of(group).max_rows;
  rows = rows.last(std::min(rows.size(), max_rows));
  // Ciphertexts come in random order, in which each row would rewrite another page of the index.
  if (pseudonyms.is_enabled() && group != past_group::signs)
    std::ranges::sort(rows, {}, [](const past_row& row) { return std::tie(row.host, row.peer); });
  return in_short_transactions(
      database, rows,
      [&](store::sql_connection& connection, std::span<const past_row> part, bool is_last) {
        pseudonyms.record_key(connection);
        write_past_rows(connection, name, part);
        if (is_last) drop_oldest_rows(connection, name, max_rows);
      });
}

auto direct_access(flow_stream& stream) {
  return [&stream](const std::function<void(flow_stream&)>& call) {
    call(stream);
    return error{};
  };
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
          .holds =
              "hosts and their visitors, roles, services, times of flows, hashes of DNS names, and "
              "the evidence of stories",
          .key = {"input", "host", "peer", "service"},
          .columns = {{"host", data_form::text, on_erasure::remove_row},
                      {"peer", data_form::text, on_erasure::remove_row},
                      {"facts"}},
          .time_column = "time_ms",
          .retention = std::chrono::days(30)};
}

result<network_past> stored_past::read(const std::string& input) const {
  const std::string stored_name = stored_name_of(input, node_);
  const auto name = std::bind_front(name_of_group, stored_name);
  for (const past_limit& group : past_limits) {
    if (error problem =
            encrypt_plain_rows(store_, cipher_, stored_name + std::string(group.suffix)))
      return problem;
  }
  auto rows = store_.query(
      "SELECT host, peer, service, facts, format FROM detection_past WHERE input IN ($1, $2, $3, "
      "$4, $5) ORDER BY time_ms",
      {name(past_group::home), name(past_group::outside), name(past_group::names),
       name(past_group::attempts), name(past_group::signs)});
  if (!rows) return rows.error();
  // Only a partition is stored under its own name, and only a partition is replayed.
  network_past past{.is_replayed = stored_name == input};
  for (std::vector<std::string>& row : *rows) {
    std::int64_t format = 0;
    past.rows.push_back({.host = std::move(row.at(0)),
                         .peer = std::move(row.at(1)),
                         .service = std::move(row.at(2)),
                         .facts = std::move(row.at(3)),
                         .format = read_whole_number(row.at(4), format) ? format : 0});
  }
  for (past_row& row : past.rows) row = cipher_.decrypt(std::move(row));
  const std::size_t skipped = drop_unreadable(past);
  if (skipped > 0) {
    log_.warn("past_partly_restored",
              {{"input", input},
               {"reason", fmt::format("{} of {} rows are damaged or of a later format, or need "
                                      "another privacy.pseudonym_key_file; their hosts are learned "
                                      "anew",
                                      skipped, rows->size())}});
  }
  return past;
}

error stored_past::restore(stream_state& state, const stream_access& access) const {
  const std::uint64_t revision = state.revision;
  const result<network_past> past = read(state.address->input);
  if (!past) return past.error();
  return access([&](flow_stream& stream) {
    if (state.is_restored || state.revision != revision) return;
    stream.restore(*past);
    for (const past_row& row : past->rows)
      if (is_sign_row(row)) state.saved_signs.insert(row.service);
    state.is_restored = true;
  });
}

// A sign is written once, so that its retention runs from its last change, and is deleted when it is gone.
error stored_past::write(stream_state& state, network_past past) const {
  const std::string input = stored_name_of(state.address->input, node_);
  std::map<past_group, std::vector<past_row>> changed;
  std::set<std::string> signs;
  for (past_row& row : past.rows) {
    row = cipher_.encrypt(std::move(row));
    if (is_sign_row(row) &&
        (!signs.insert(row.service).second || state.saved_signs.contains(row.service)))
      continue;
    changed[row.group].push_back(std::move(row));
  }
  std::vector<std::string> gone;
  std::ranges::set_difference(state.saved_signs, signs, std::back_inserter(gone));
  const auto drop = [&](store::sql_connection& connection, std::span<std::string> part, bool) {
    // An erasure takes held signs from memory too. It deletes the rows of the others itself.
    if (state.follows_erasure && has_legal_hold(connection)) return;
    drop_sign_rows(connection, name_of_group(input, past_group::signs), part);
  };
  // These go first, or they would count against the limit and displace signs that are not written again.
  if (error problem = in_short_transactions(store_, std::span(gone), drop)) return problem;
  // The signs are the last group. Writing them next leaves the least time for a kill to lose one.
  for (auto& [group, rows] : changed | std::views::reverse)
    if (error problem = write_group(store_, cipher_.pseudonyms(), input, group, rows))
      return problem;
  state.saved_signs = std::move(signs);
  state.follows_erasure = false;
  state.saved_records = past.records;
  return {};
}

error stored_past::write_checkpoint(stream_state& state, network_past past,
                                    const stream_position::version& position) const {
  const position_writer& write_position = *position;
  if (!write_position) return write(state, std::move(past));
  if (error problem = store_reports_()) return problem;
  if (error problem = write(state, std::move(past))) return problem;
  if (position == *state.saved_position.get()) return {};
  if (error problem = write_position()) return problem;
  state.saved_position.set(position);
  return {};
}

error stored_past::copy_and_write(stream_state& state, const stream_access& access) {
  const std::uint64_t revision = state.revision;
  std::optional<network_past> past;
  stream_position::version position;
  const auto copy = [&](flow_stream& stream) {
    past = stream.flows().past(state.saved_records);
    position = state.address->position->get();
  };
  if (error problem = access(copy)) return problem;
  const std::lock_guard hold(write_lock_);
  if (!past || state.revision != revision) return {};
  error problem = write_checkpoint(state, *std::move(past), position);
  ++state.revision;
  return problem;
}

// An input that began while the store was down must not replace weeks by minutes, so it reads first.
void stored_past::transfer(stream_state& state, const stream_access& access) {
  error problem = state.is_restored ? error{} : restore(state, access);
  if (state.is_restored) problem = copy_and_write(state, access);
  if (problem || state.is_restored) report(state, problem);
}

void stored_past::report(stream_state& state, const error& problem) const {
  if (!problem) return state.problem.set({});
  const std::string& input = state.address->input;
  std::string text = fmt::format("the past of {} is not {}: {}", input,
                                 state.is_restored ? "saved" : "restored", problem.text);
  if (text == *state.problem.get()) return;
  log_.warn(state.is_restored ? "past_not_saved" : "past_not_restored",
            {{"input", input}, {"reason", problem.text}});
  state.problem.set(std::move(text));
}

void stored_past::begin(flow_stream& stream) {
  const auto state = std::make_shared<stream_state>();
  state->address = stream.address();
  report(*state, restore(*state, direct_access(stream)));
  streams_.update([&](stream_states& all) { all[&stream] = state; });
}

void stored_past::save(scope selected) {
  const auto streams = streams_.get();
  for (const auto& entry : *streams) {
    stream_state& state = *entry.second;
    const stream_position::version position = state.address->position->get();
    const bool is_new = *position && position != *state.saved_position.get();
    if (selected == scope::new_positions && !is_new) continue;
    transfer(state, [&](const std::function<void(flow_stream&)>& call) {
      return visit_streams({state.address},
                           [&](std::size_t, flow_stream& stream) { call(stream); });
    });
  }
}

// Nothing may outdate this copy, since no later one follows. An erasure waits for the end of the stream.
void stored_past::end(flow_stream& stream) {
  const std::shared_ptr<stream_state> state = streams_.get()->at(&stream);
  const std::lock_guard hold(write_lock_);
  streams_.update([&](stream_states& all) { all.erase(&stream); });
  error problem = state->is_restored ? error{} : restore(*state, direct_access(stream));
  if (!problem)
    problem = write_checkpoint(*state, stream.flows().past(state->saved_records),
                               state->address->position->get());
  ++state->revision;
  report(*state, problem);
}

void stored_past::migrate(const std::stop_token& stop) {
  if (is_migrated_) return;
  if (const error problem = encrypt_all_plain_rows(store_, cipher_, stop)) {
    throw std::runtime_error(fmt::format(
        "detection_past may have real addresses until the store works again: {}", problem.text));
  }
  is_migrated_ = !stop.stop_requested();
}

void stored_past::outdate_copies() {
  const std::lock_guard hold(write_lock_);
  const auto streams = streams_.get();
  for (const auto& [stream, state] : *streams) {
    ++state->revision;
    state->follows_erasure = true;
  }
}

error stored_past::outdating_copies(const std::function<error()>& erase) {
  outdate_copies();
  error problem = erase();
  outdate_copies();
  return problem;
}

std::vector<std::string> stored_past::problems() const {
  std::vector<std::string> out;
  const auto streams = streams_.get();
  for (const auto& [stream, state] : *streams)
    if (const auto text = state->problem.get(); !text->empty()) out.push_back(*text);
  std::ranges::sort(out);
  return out;
}

}  // namespace troupe::detection
