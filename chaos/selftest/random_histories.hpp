#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Plays random histories of jobs, answers, losses and announcements against a router with random
/// options, and compares all that it does with `router_model`.
[[nodiscard]] simulation_report play_random_router(const simulation_options& options);

/// Plays random histories of ends, failing starts and orders against a supervisor with random rules, and
/// compares all that it does with `supervisor_model`.
[[nodiscard]] simulation_report play_random_supervisor(const simulation_options& options);

/// Calls services in all ways that a program has, and compares responses and metrics with their rules.
[[nodiscard]] simulation_report play_random_calls(const simulation_options& options);

/// Starts a node with two modules, ends its actors at random, and compares its health, its reports and the
/// order of its stop with their rules.
[[nodiscard]] simulation_report play_random_node(const simulation_options& options);

/// Reloads a node with random settings, token files and defects, and compares its reports, its log, its
/// access rules and its objectives with the last settings that it had to accept. Even seeds play nothing.
[[nodiscard]] simulation_report play_random_reloads(const simulation_options& options);

/// Sends requests for discovery and invalidations to a member of a cluster whose calls fail at random, and
/// compares what all members do with `predict_discovery`.
[[nodiscard]] simulation_report play_random_forwarding(const simulation_options& options);

/// Operates a node with services while they get requests, and compares their breakers with a model.
[[nodiscard]] simulation_report play_random_orders(const simulation_options& options);

}  // namespace troupe::chaos
