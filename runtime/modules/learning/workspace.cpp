#include "runtime/modules/learning/workspace.hpp"

#include <algorithm>

namespace troupe::learning {

bool is_within(const project_limit& limit, std::string_view project) {
  return limit.empty() || std::ranges::find(limit, project) != limit.end();
}

bool workspace::is_open(learning_part part, std::string_view project) const {
  return !is_gate_open || (is_gate_open(main_gate, project) &&
                           is_gate_open(part_gates.at(static_cast<std::size_t>(part)), project));
}

error workspace::check_open(learning_part part, std::string_view project) const {
  if (is_open(part, project)) return {};
  const char* gate =
      is_gate_open(main_gate, project) ? part_gates.at(static_cast<std::size_t>(part)) : main_gate;
  return {errc::unavailable,
          fmt::format("the gate {} is closed for the project {}; see `gate list`", gate, project)};
}

result<std::vector<project_row>> workspace::projects(const std::string& name,
                                                     const project_limit& limit) const {
  if (error problem = name.empty() ? error{} : check_project_name(name)) return problem;
  std::vector<project_row> rows;
  if (!database.exists()) return rows;
  error problem =
      database.read([&](sql_connection& connection) { rows = read_projects(connection, name); });
  if (problem) return problem;
  std::erase_if(rows, [&](const project_row& row) { return !is_within(limit, row.name); });
  return rows;
}

error workspace::timed(const char* operation, const std::function<error()>& work) const {
  return measure ? measure(operation, work) : work();
}

error check_project_name(std::string_view name) {
  if (is_project_name(name)) return {};
  return {errc::bad_input, "the name of a project is 1 to 64 of a-z, A-Z, 0-9 and _-./"};
}

error no_such_finding() {
  return {errc::bad_input,
          "there is no finding with this id, or it was deleted; see `findings list`"};
}

}  // namespace troupe::learning
