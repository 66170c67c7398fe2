#pragma once

#include <map>
#include <string>
#include <vector>

#include <troupe/discovery/request.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "runtime/apps/discovery/wire/addition.hpp"

namespace troupe::wire {

/// The outcome for one traffic group: its result, or the error that explains why there is none.
struct group_result {
  traffic_group_ptr input;
  result<discovery_result_ptr> outcome = discovery_result_ptr();  // null: the group has no messages
  std::map<addition_kind, addition> additions = {};
};

/// The outcome for one input (a file or a request body). It corresponds to a DiscoverResponse.
struct discover_response {
  std::string input;  // name to show; may be empty
  std::vector<group_result> groups;
  std::vector<unused_input> unused;  // input that belongs to no group
  troupe::error error;               // why results are missing or incomplete
  bool has_details = false;          // whether each group gets its `Details`
  std::string read_as = {};          // as in `ingest_report`
  std::vector<std::string> notes = {};
};

/// Returns the response as a binary DiscoverResponse (messages/discovery.proto).
[[nodiscard]] std::string to_protobuf(const discover_response& response);

/// Returns the response as the Protobuf JSON of a DiscoverResponse, with the field names of the
/// .proto file. `pretty` adds line breaks and indentation.
[[nodiscard]] std::string to_json(const discover_response& response, bool pretty);

}  // namespace troupe::wire
