#include "runtime/apps/detection/own_forests.hpp"

#include <fmt/core.h>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

std::vector<migration> own_forests::migrations() {
  const auto table_with = [](std::string_view bytes_type) {
    return fmt::format(
        "CREATE TABLE detection_forests (input TEXT PRIMARY KEY, flows BIGINT NOT NULL, forest {} "
        "NOT NULL)",
        bytes_type);
  };
  return {{.sql = "",
           .sqlite = table_with("BLOB"),
           .postgresql = table_with("BYTEA"),
           .keeps_older_programs = true}};
}

std::string own_forests::key_of(const std::string& input) const {
  return stored_name_of(input, node_);
}

result<forest_ptr> own_forests::read(const std::string& input) const {
  if (store_ == nullptr) return forest_ptr();
  const auto rows =
      store_->query("SELECT forest FROM detection_forests WHERE input = $1", {key_of(input)});
  if (!rows) return rows.error();
  if (rows->empty()) return forest_ptr();
  return flow_forest::read(rows->front().at(0));
}

// A former owner, or an input that began while the store was down, must not replace weeks by minutes.
error own_forests::write(const std::string& input, const flow_forest& forest) const {
  const std::string bytes = forest.bytes();
  const auto flows = static_cast<std::int64_t>(forest.sample().flows);
  return store_->transaction([&](store::sql_connection& connection) {
    const store::sql_rows further =
        connection.execute("SELECT forest FROM detection_forests WHERE input = $1 AND flows > $2",
                           {key_of(input), flows});
    if (!further.empty() && flow_forest::read(further.front().at(0))) return;
    connection.execute(
        "INSERT INTO detection_forests (input, flows, forest) VALUES ($1, $2, $3) ON CONFLICT "
        "(input) DO UPDATE SET flows = excluded.flows, forest = excluded.forest",
        {key_of(input), flows, store::blob{bytes}});
  });
}

forest_learner own_forests::learner_for(const std::string& input) {
  const result<forest_ptr> stored = read(input);
  const auto flows_of = [](const forest_ptr& forest) {
    return forest ? forest->sample().flows : 0;
  };
  const std::lock_guard hold(lock_);
  input_state& state = inputs_[input];
  if (!stored) {
    log_.warn("forest_not_restored", {{"input", input}, {"reason", stored.error().text}});
    state.problem = fmt::format("is fitted anew: {}", stored.error().text);
  } else if (flows_of(*stored) >= flows_of(state.latest)) {
    state = {.latest = *stored, .saved = *stored};
  }
  return forest_learner(state.latest, [this, &state](const forest_ptr& fitted) {
    const std::lock_guard hold_again(lock_);
    state.latest = fitted;
  });
}

void own_forests::save() {
  if (store_ == nullptr) return;
  for (const auto& [input, state] : snapshot()) {
    if (state.latest == state.saved) continue;
    const error problem = write(input, *state.latest);
    const std::lock_guard hold(lock_);
    input_state& current = inputs_.at(input);
    if (problem) {
      log_.warn("forest_not_saved", {{"input", input}, {"reason", problem.text}});
      current.problem = fmt::format("is not saved: {}", problem.text);
      return;
    }
    current = {.latest = current.latest, .saved = state.latest};
  }
}

std::map<std::string, own_forests::input_state> own_forests::snapshot() const {
  const std::lock_guard hold(lock_);
  return inputs_;
}

forest_ptr own_forests::latest(const std::string& input) const { return snapshot()[input].latest; }

std::vector<std::string> own_forests::problems() const {
  std::vector<std::string> out;
  for (const auto& [input, state] : snapshot())
    if (!state.problem.empty())
      out.push_back(fmt::format("the forest of {} {}", input, state.problem));
  return out;
}

}  // namespace troupe::detection
