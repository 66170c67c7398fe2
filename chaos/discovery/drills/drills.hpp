#pragma once

#include "chaos/discovery/drills/node_session.hpp"

// A drill is something that an operator tries on a node that is at rest, with random numbers and with the
// settings of the scenario. It says what must happen, and leaves the node as it has found it. What earlier
// faults have left behind in the node makes it fail.

namespace troupe::chaos {

/// Compares the pages of the node with the history of the run.
void inspect(node_session& node);

void drill_cache(node_session& node);
void drill_expiry(node_session& node);
void drill_late_work(node_session& node);
void drill_cache_history(node_session& node);
void drill_store(node_session& node);
/// This part of `drill_store` needs no node.
void check_redis_client(seeded_rng& random);
void drill_flights(node_session& node);
void drill_cache_counts(node_session& node);
void drill_warming(node_session& node);

void drill_plans(node_session& node);
void drill_breaker_window(node_session& node);
void drill_queues(node_session& node);
void drill_rate_history(node_session& node);
void drill_costs(node_session& node);
void drill_trial_calls(node_session& node);

/// After slow requests, admission rejects a part of the next burst. It learns in windows of at least 10 requests
/// and 100 ms, and the first window may still hold slow ones.
void send_calm_requests(node_session& node);
/// This part of `drill_queues` needs one coordinator with a fixed limit of admission.
void check_busy_cache(node_session& node);

void drill_breakers(node_session& node);
void drill_breaker_history(node_session& node);
void drill_failing_stage(node_session& node);
void drill_poison(node_session& node);
void drill_bulkhead(node_session& node);

void drill_kill(node_session& node);
void drill_overload(node_session& node);
void drill_rate_limits(node_session& node);
void drill_reload(node_session& node);
/// This is a part of `drill_reload`.
void check_reload_history(node_session& node);
void drill_stop(node_session& node);

void drill_objectives(node_session& node);
void drill_budgets(node_session& node);
void drill_deadlines(node_session& node);
void drill_callers(node_session& node);

void drill_http_requests(node_session& node);
void drill_http_limits(node_session& node);
/// This is a part of `drill_http_limits`.
void check_connection_history(node_session& node);
void drill_http_routes(node_session& node);
void drill_http_settings(node_session& node);

}  // namespace troupe::chaos
