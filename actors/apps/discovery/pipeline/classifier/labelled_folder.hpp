#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

namespace troupe::classifier {

/// Reads a capture file into its traffic groups. The caller passes this function in, because the
/// classifier must not depend on the code that reads captures.
using capture_reader =
    std::function<result<std::vector<traffic_group_ptr>>(const std::string& path)>;

/// The flows of a folder, and what could not be read.
struct labelled_folder {
  std::vector<labelled_flow> flows;   // sorted by capture, then in the order of the table
  std::vector<std::string> problems;  // for people; each names the capture, and the flow if known
  std::size_t declared_flows = 0;     // They are left out, because their headers name them.
};

/// Reads a folder of labelled captures:
///
///   pcap/          the captures
///   captures.tsv   columns file, source_repo
///   flows.tsv      columns file, l4, endpoint_a, endpoint_b, label, tier; only tier A is read
///
/// The first line of a table names its columns, which may be in any order. Captures that cannot be
/// read and flows that cannot be found are listed in `problems`. An error is returned only if a
/// table cannot be read or lacks a column, or if no flow was found.
[[nodiscard]] result<labelled_folder> read_labelled_folder(const std::string& folder,
                                                           const capture_reader& read_capture);

}  // namespace troupe::classifier
