#pragma once

#include <string>
#include <vector>

#include <troupe/discovery/capture.hpp>
#include "runtime/apps/discovery/wire/discover_response.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// One row of the table of an input's groups.
struct group_summary_row {
  traffic_group_ptr input;
  std::string protocol;  // empty if unknown
  double protocol_confidence = 0;
  std::size_t types = 0;
  std::string state;  // "12 ms", "no payload", "no result"
  bool has_result = false;
};

[[nodiscard]] group_summary_row summary_of(const wire::group_result& group);

/// Returns one line with the format, the link types and the size of an input.
[[nodiscard]] std::string input_header(const std::string& path, const ingest_report& input,
                                       const std::vector<traffic_group_ptr>& groups,
                                       const style& style);

/// Returns the table of the groups. It is empty if there is only one group and that has a result.
[[nodiscard]] std::string group_summary(const std::vector<group_summary_row>& rows,
                                        const style& style);

/// Returns the lines that say why the results of an input are incomplete.
[[nodiscard]] std::string incomplete_line(const error& error, const style& style);

}  // namespace troupe::cli
