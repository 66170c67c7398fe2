#include "actors/apps/discovery/pipeline/classifier/labelled_folder.hpp"

#include <algorithm>
#include <fstream>
#include <map>
#include <sstream>
#include <string_view>
#include <tuple>
#include <utility>

namespace troupe::classifier {
namespace {

using row = std::map<std::string, std::string>;

std::vector<std::string> cells_of(const std::string& line) {
  std::vector<std::string> cells;
  std::istringstream in(line);
  for (std::string cell; std::getline(in, cell, '\t');) cells.push_back(cell);
  if (!cells.empty() && cells.back().ends_with('\r')) cells.back().pop_back();
  return cells;
}

result<std::vector<row>> read_table(const std::string& path,
                                    const std::vector<std::string>& required_columns) {
  std::ifstream in(path);
  if (!in) return error{errc::bad_input, path + ": cannot open the table"};
  std::string line;
  std::getline(in, line);
  const std::vector<std::string> column_names = cells_of(line);
  for (const std::string& name : required_columns) {
    if (std::ranges::find(column_names, name) != column_names.end()) continue;
    return error{errc::bad_input, path + ": its first line names no column \"" + name + '"'};
  }
  std::vector<row> rows;
  while (std::getline(in, line)) {
    const std::vector<std::string> cells = cells_of(line);
    row& new_row = rows.emplace_back();
    for (std::size_t i = 0; i < column_names.size(); ++i) {
      new_row[column_names[i]] = i < cells.size() ? cells[i] : std::string();
    }
  }
  return rows;
}

/// Identifies a flow regardless of its direction: transport and endpoints, the smaller endpoint
/// first. Endpoints of protocols without ports end in ":0" in the table.
using flow_key = std::tuple<std::string, std::string, std::string>;

std::string without_zero_port(std::string endpoint) {
  if (endpoint.ends_with(":0")) endpoint.resize(endpoint.size() - 2);
  return endpoint;
}

// nDPI leaves out every single zero of an IPv6 address, against RFC 5952.
std::string without_zero_groups(std::string endpoint) {
  for (auto position = endpoint.find(":0:"); position != endpoint.npos;
       position = endpoint.find(":0:"))
    endpoint.erase(position + 1, 1);
  return endpoint;
}

flow_key key_of(std::string_view l4, std::string a, std::string b) {
  a = without_zero_groups(std::move(a));
  b = without_zero_groups(std::move(b));
  const bool has_ports = l4 == to_string(transport::tcp) || l4 == to_string(transport::udp);
  if (!has_ports) {
    a = without_zero_port(std::move(a));
    b = without_zero_port(std::move(b));
  }
  if (b < a) std::swap(a, b);
  return {has_ports ? std::string(l4) : std::string(), std::move(a), std::move(b)};
}

struct captured_flow {
  const traffic_group* group = nullptr;
  const flow* record = nullptr;
};

std::map<flow_key, captured_flow> index_flows(const std::vector<traffic_group_ptr>& groups) {
  std::map<flow_key, captured_flow> index;
  for (const auto& group : groups) {
    for (const flow& flow : group->flows) {
      const auto key = key_of(to_string(flow.l4), flow.client, flow.server);
      const auto [entry, is_new] = index.try_emplace(key, captured_flow{group.get(), &flow});
      // Two flows have the same endpoints if ports were reused. The table means the one with
      // payload.
      if (!is_new && entry->second.record->opening.empty()) entry->second = {group.get(), &flow};
    }
  }
  return index;
}

labelled_flow make_labelled_flow(const row& flow_row, const std::string& source,
                                 const captured_flow& captured) {
  labelled_flow result;
  result.label = flow_row.at("label");
  result.capture = flow_row.at("file");
  result.source = source;
  result.append(opening_of(*captured.group, *captured.record));
  return result;
}

void add_capture(labelled_folder& folder, const std::vector<traffic_group_ptr>& groups,
                 const std::vector<row>& rows, const std::string& source) {
  const auto index = index_flows(groups);
  for (const row& flow_row : rows) {
    const auto entry =
        index.find(key_of(flow_row.at("l4"), flow_row.at("endpoint_a"), flow_row.at("endpoint_b")));
    const std::string name = flow_row.at("file") + ": " + flow_row.at("l4") + ' ' +
                             flow_row.at("endpoint_a") + ' ' + flow_row.at("endpoint_b");
    if (entry == index.end()) {
      folder.problems.push_back(name + ": no such flow in the capture");
      continue;
    }
    if (!entry->second.record->declared.name.empty()) {
      ++folder.declared_flows;
      continue;
    }
    folder.flows.push_back(make_labelled_flow(flow_row, source, entry->second));
    if (folder.flows.back().opening.empty())
      folder.problems.push_back(name + ": the flow has no payload");
  }
}

}  // namespace

result<labelled_folder> read_labelled_folder(const std::string& folder,
                                             const capture_reader& read_capture) {
  auto captures = read_table(folder + "/captures.tsv", {"file", "source_repo"});
  if (!captures) return captures.error();
  auto flows = read_table(folder + "/flows.tsv",
                          {"file", "l4", "endpoint_a", "endpoint_b", "label", "tier"});
  if (!flows) return flows.error();
  std::map<std::string, std::string> sources;
  for (const row& capture_row : *captures)
    sources[capture_row.at("file")] = capture_row.at("source_repo");
  std::map<std::string, std::vector<row>> rows_by_file;
  for (row& flow_row : *flows) {
    if (flow_row.at("tier") == "A")
      rows_by_file[flow_row.at("file")].push_back(std::move(flow_row));
  }
  labelled_folder result;
  for (const auto& [file, rows] : rows_by_file) {
    const auto groups = read_capture(folder + "/pcap/" + file);
    if (!groups) {
      result.problems.push_back(groups.error().text);
      continue;
    }
    add_capture(result, *groups, rows, sources[file]);
  }
  if (result.flows.empty()) {
    return error{errc::bad_input, folder + ": none of its tables' flows could be read" +
                                      (result.problems.empty() ? "" : ", " + result.problems[0])};
  }
  return result;
}

}  // namespace troupe::classifier
