#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/discovery/message_rules.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::validator {

/// Checks every message of the group against the format, which may have been inferred from other
/// traffic. Every level includes the checks of the levels before it:
///
///   basic       The message fits the layout of its type, if that is settled: every element has its
///               bytes, and none are left over.
///   standard    The message type is known, if no new types are expected. Constants, enumerations
///               and numbers have known values (see `value_rules`). The message is about as long as
///               others of its type. Text begins like text. The message begins like all others (see
///               `common_rules`).
///   strict      Length, count and checksum fields agree with the data that they cover. The message
///               ends like others (see `end_rules`), and does not begin like one of another protocol
///               (see `start_profile`).
///   enterprise  Counters continue, and types follow each other as in known flows (see
///               `flow_rules`). The message breaks none of the `added` rules.
///
/// A layout is settled if so many messages had it that another one is improbable (see
/// `layout_rules`). A message that does not fit a layout that is not settled, or that has a new
/// type while new types are expected, is *unfamiliar*. It is counted, and only the rules that hold
/// for all types apply to it.
///
/// A valid message is not necessarily harmless; it only looks like the others.
[[nodiscard]] validation validate(const format& format, const traffic_group& group,
                                  validation_level level, const work_context& work,
                                  const message_rules& added = {});

/// Returns the violations of one message. One thread at a time may call it or a copy of it.
using message_check =
    std::function<std::vector<violation>(std::span<const std::uint8_t>, direction)>;

/// Validates messages as they arrive, at the level `strict`, which keeps no state of flows. The
/// format must outlive the result.
[[nodiscard]] message_check strict_check(const format& format);

}  // namespace troupe::validator
