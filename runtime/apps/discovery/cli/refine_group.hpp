#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/discovery/request.hpp>
#include <troupe/discovery/stored_format.hpp>
#include <troupe/result.hpp>
#include "runtime/apps/discovery/cli/session.hpp"

namespace troupe::cli {

/// Reads the formats in a file that `troupe discover --format json` wrote. The error names the
/// file.
[[nodiscard]] result<std::vector<stored_format>> read_stored_formats(const std::string& path);

/// The result of refining the stored format of one group.
struct refined_group {
  // Only the stages grammar and parser have run.
  discovery_result_ptr result;
  // For the user: each message type that is new, was replaced, or does not fit.
  std::vector<std::string> remarks;
  // The group of the stored format, whose name may differ from that of the input.
  std::string stored_group;
  bool is_cut_short = false;  // by a signal or the deadline
};

/// Refines a stored format with the messages of `group`, within `parameters.budget`. Uses the
/// stored format with the name of the group; if `is_only_group` is true and there is only one
/// stored format, uses that one whatever its name. Calls `is_interrupted` every 100 ms. When it
/// returns true or the time is up, the remaining messages are left out, and the result says that it
/// is cut short.
[[nodiscard]] result<refined_group> refine_group(const traffic_group_ptr& group, bool is_only_group,
                                                 const discovery_parameters& parameters,
                                                 const std::function<bool()>& is_interrupted);

}  // namespace troupe::cli
