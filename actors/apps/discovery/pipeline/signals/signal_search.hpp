#pragma once

#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/pipeline/signals/bit_signal.hpp"

namespace troupe::signals {

/// Returns the size of the messages in which signals are sought, or 0 if there is none. In a CAN group it is
/// the most frequent size. In another group all messages must have it. It is at most `max_message_bytes`.
[[nodiscard]] std::uint32_t signal_message_size(const traffic_group& group);

/// Finds the signals that vary in successive messages of one size, around those that are `stated`. These must
/// fit the messages, as those of `stated_for` do. The result is ordered by page and position, and its names differ.
[[nodiscard]] signal_layout find_signals(std::vector<payload> messages,
                                         std::vector<bit_signal> stated = {});

/// The same for the messages of `signal_message_size`, one flow and direction after the other.
[[nodiscard]] signal_layout find_signals(const traffic_group& group,
                                         std::vector<bit_signal> stated = {});

}  // namespace troupe::signals
