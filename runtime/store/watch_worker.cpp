#include "runtime/store/watch_worker.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>

namespace troupe::store {

watch_worker::watch_worker(const module_context& node, durable_store store,
                           std::shared_ptr<const published<std::vector<watched_query>>> queries,
                           const worker_context& context)
    : node_(node),
      store_(std::move(store)),
      queries_(std::move(queries)),
      timers_(context.timers),
      stop_(context.stop) {
  timers_.after(std::chrono::milliseconds(20), [this](call_context&) { tick(); });
}

void watch_worker::tick() {
  const bool has_store = store_.exists();
  if (has_store && node_.has_started()) read_all();
  timers_.after(has_store ? store_watcher::period : store_watcher::period_without_store,
                [this](call_context&) { tick(); });
}

// The store logs and counts its outages itself.
void watch_worker::read_all() {
  const auto queries = queries_->get();
  while (watches_.size() < queries->size()) watches_.push_back({(*queries)[watches_.size()]});
  std::vector<watch*> accepted;
  for (watch& known : watches_) {
    if (!known.next_trial || node_.now() >= *known.next_trial) accepted.push_back(&known);
  }
  if (accepted.empty() || read(accepted).code != errc::bad_input) return;
  for (watch* suspect : accepted) {
    if (read_alone(*suspect).code == errc::unavailable) break;
  }
}

error watch_worker::read(std::span<watch* const> watches) const {
  const auto column = [](const watch* known) {
    return concat({"coalesce((", known->source.query, "), 0)"});
  };
  const result<sql_rows> rows = store_.query(concat({"SELECT ", join(watches, ", ", column)}));
  if (!rows) return rows.error();
  // The listeners end with the node, which does not wait for a database that hangs.
  for (std::size_t index = 0; index < watches.size() && !stop_.stop_requested(); ++index) {
    const auto number = parse_number<std::int64_t>(rows->at(0).at(index));
    if (!number) return {errc::bad_input, "it does not select an integer"};
    watches[index]->next_trial.reset();
    notify(*watches[index], *number);
  }
  return {};
}

// A rejected statement costs the connection, so it is seldom tried again.
error watch_worker::read_alone(watch& suspect) const {
  error problem = read(std::array{&suspect});
  if (problem.code != errc::bad_input || stop_.stop_requested()) return problem;
  if (!suspect.next_trial) {
    node_.parts.log.error("store_watch_failed",
                          {{"query", suspect.source.query}, {"reason", problem.text}});
  }
  suspect.next_trial = node_.now() + std::chrono::seconds(10);
  return problem;
}

void watch_worker::notify(watch& changed, std::int64_t number) {
  const delivery last = *changed.state;
  if (last == delivery::open || (last == delivery::confirmed && number == changed.number)) return;
  changed.number = number;
  *changed.state = delivery::open;
  changed.source.notify({number}, [state = changed.state](const error& problem) {
    *state = problem ? delivery::due : delivery::confirmed;
  });
}

}  // namespace troupe::store
