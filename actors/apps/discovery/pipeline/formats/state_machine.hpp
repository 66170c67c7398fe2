#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::formats {

/// One message as the state machine sees it, in capture order.
struct sent_message {
  std::uint32_t flow = 0;
  direction dir = direction::client_to_server;
  std::uint32_t type = 0;  // index into format::types

  friend bool operator==(const sent_message&, const sent_message&) = default;
};

/// The order in which the messages of a flow come, as a deterministic automaton. State 0 is the
/// beginning of a flow. An edge is a message, given by its sender and its type.
struct state_machine {
  struct edge {
    std::uint32_t from = 0;
    direction dir = direction::client_to_server;
    std::uint32_t type = 0;
    std::uint32_t to = 0;
    std::uint64_t seen = 0;

    friend bool operator==(const edge&, const edge&) = default;
  };

  std::uint32_t states = 1;
  std::vector<edge> edges;          // sorted by from, dir, type
  std::vector<std::uint64_t> ends;  // for each state, the flows that end there
  std::uint64_t flows = 0;
  std::uint64_t messages = 0;
  std::uint64_t rare = 0;  // messages of transitions that were left out

  friend bool operator==(const state_machine&, const state_machine&) = default;
};

/// Infers the automaton whose state is the last message (its sender and type). This is inference of
/// a 2-testable language in the strict sense (Garcia and Vidal, "Inference of k-testable languages
/// in the strict sense", IEEE PAMI 12(9), 1990). Transitions with less than `min_ratio` (0..1) of
/// the messages that leave their state are left out and counted. Then states from which the same
/// messages may follow are merged (Moore's partition refinement). The ends of flows are counted but
/// do not distinguish states, because captures end anywhere.
///
/// The automaton does not show what depends on time or on more than one previous message.
[[nodiscard]] state_machine infer_state_machine(std::span<const sent_message> messages,
                                                double min_ratio = 0.01);

/// Does the same for all messages of a group. The format, which must pass `check`, gives their
/// types.
[[nodiscard]] state_machine infer_state_machine(const format& message_format,
                                                const traffic_group& group);

/// Returns a directed graph for Graphviz (`dot -Tsvg`).
[[nodiscard]] std::string to_dot(const state_machine& machine, const format& format,
                                 std::string_view title);

/// Returns one line per transition: "0 start  c2s request (12) -> 1".
[[nodiscard]] std::vector<std::string> to_lines(const state_machine& machine, const format& format);

}  // namespace troupe::formats
