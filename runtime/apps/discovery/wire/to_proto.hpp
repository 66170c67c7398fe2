#pragma once

// The only header that includes generated Protobuf code. Include it in .cpp files only.

#include <troupe/discovery/request.hpp>
#include "messages/discovery.pb.h"
#include "runtime/apps/discovery/wire/discover_response.hpp"

namespace troupe::wire {

/// These functions convert plain values to Protobuf. They clean text that came from traffic,
/// because a Protobuf string must be valid UTF-8.
void fill(Format& out, const format& format);
void fill(Statistics& out, const traffic_statistics& statistics);
void fill(ParseReport& out, const parse_report& report);
void fill(Classification& out, const classification& classification);
void fill(Verdict& out, const verdict& verdict);
void fill(Validation& out, const validation& validation);
void fill(Group& out, const traffic_group& group, const classification* classification);
void fill(Details& out, const traffic_group& group,
          const std::shared_ptr<const format>& definition);
void fill(Result& out, const discovery_result& result);
void fill(UnusedInput& out, const unused_input& unused);
void fill(DiscoverResponse& out, const discover_response& response);

[[nodiscard]] Mode::Value to_proto(quality_mode mode);
[[nodiscard]] Level::Value to_proto(validation_level level);

}  // namespace troupe::wire
