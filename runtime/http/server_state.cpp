#include "runtime/http/server_state.hpp"

#include <utility>

namespace troupe::http {

server_state::server_state(server_context context) : context_(std::move(context)) {
  context_.metrics.max_connections.Set(context_.settings.max_connections);
}

void server_state::configure(const http_section& settings, token_set tokens) {
  context_.settings = settings;
  context_.access = access_policy(settings, std::move(tokens));
  context_.metrics.max_connections.Set(settings.max_connections);
}

// Every change of a connection passes through here, so the table always knows what it holds.
template <class Event>
void server_state::apply(connection_id id, Event event) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  event(found->second);
  if (found->second.is_closed()) {
    table_.remove(id);
    connections_.erase(found);
  } else {
    table_.update(id, found->second.usage());
  }
  context_.metrics.connections.Set(static_cast<double>(connections_.size()));
  context_.metrics.buffered_bytes.Set(static_cast<double>(table_.bytes()));
}

template <class Condition, class Event>
void server_state::apply_where(Condition condition, Event event) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto& [id, candidate] = *next++;  // the event may remove it
    if (condition(candidate)) apply(id, event);
  }
}

void server_state::accepted(connection_id id, const std::string& address, time_point now) {
  connections_.try_emplace(id, id, address, context_, now);
  table_.add(id, address);
  apply(id, [](connection&) {});  // enters its deadline into the table, and updates the gauges
  const auto& limits = context_.settings;
  const auto excess =
      table_.excess_connection(address, limits.client_connections, limits.max_connections);
  if (!excess) return;
  apply(*excess, [&](connection& victim) {
    victim.evict(now);
    victim.broken(now);  // its file descriptor is needed at once
  });
}

void server_state::limit_bytes(std::optional<connection_id> spared, time_point now) {
  while (table_.bytes() > context_.settings.buffer_bytes) {
    const auto largest = table_.largest(spared);
    if (!largest) return;
    apply(*largest, [&](connection& victim) { victim.evict(now); });
  }
}

void server_state::received(connection_id id, std::string_view bytes, time_point now) {
  apply(id, [&](connection& target) { target.received(bytes, now); });
  limit_bytes(std::nullopt, now);
}

void server_state::input_ended(connection_id id, time_point now) {
  apply(id, [&](connection& target) { target.input_ended(now); });
}

void server_state::sent(connection_id id, time_point now) {
  apply(id, [&](connection& target) { target.sent(now); });
}

void server_state::broken(connection_id id, time_point now) {
  apply(id, [&](connection& target) { target.broken(now); });
}

void server_state::responded(connection_id id, const http_response& response, time_point now) {
  apply(id, [&](connection& target) { target.responded(response, now); });
  limit_bytes(id, now);  // its client has had no chance to read yet
}

void server_state::expire_at(connection_id id, time_point deadline) {
  apply(id, [&](connection& target) { target.expire_at(deadline); });
}

bool server_state::expire_next(time_point now) {
  const auto overdue = table_.overdue(now);
  if (overdue) apply(*overdue, [&](connection& target) { target.expire(now); });
  return overdue.has_value();
}

server_state::held_by_requests server_state::held() const {
  held_by_requests out;
  for (const auto& [executor, slots] : context_.slots) {
    out.slots += slots.used();
    out.body_bytes += slots.body_bytes();
  }
  return out;
}

void server_state::drop_connections() {
  for (auto& [id, dropped] : connections_)
    if (dropped.is_handling()) dropped.input_ended({});
  connections_.clear();
  table_ = {};
  context_.slots.clear();
  context_.metrics.connections.Set(0);
  context_.metrics.buffered_bytes.Set(0);
}

void server_state::drain() { context_.phase = std::max(context_.phase, server_phase::draining); }

void server_state::stop(time_point now) {
  context_.phase = server_phase::stopping;
  apply_where([](const connection& candidate) { return !candidate.is_handling(); },
              [&](connection& target) {
                target.interrupt({errc::stopping, "the node is stopping"}, now);
              });
}

void server_state::abandon_handlers(time_point now) {
  apply_where([](const connection& candidate) { return candidate.is_handling(); },
              [&](connection& target) {
                target.interrupt(
                    {errc::stopping, "the node has stopped before the response was ready"}, now);
              });
}

}  // namespace troupe::http
