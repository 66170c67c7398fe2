#pragma once

#include <troupe/module/supervision.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace troupe::supervision {

/// What is kept of a child over its incarnations.
struct child_history {
  heir_slot heir;
  std::uint64_t incarnations = 0;  // number of the latest one
  std::string last_reason;
  std::uint64_t earlier_incarnations = 0;  // of removed children at the path of an optional one
};

/// What the next incarnation of a supervisor receives. It is kept in the supervisor's own
/// `heir_slot`.
struct supervisor_heir {
  std::map<std::string, child_history> children;  // by id
  std::vector<supervised_child> added_children;   // at run time, in addition to the plan
  std::set<std::string> removed_children;         // at run time, from the plan
  supervision_report totals;
  std::vector<caf::actor> orphans;  // children that still ran when the supervisor crashed
};

/// The position of a supervisor in its tree, and the state that it shares with others.
struct supervisor_context {
  std::string path;  // "" for the root
  std::shared_ptr<const tree_environment> environment;
  std::shared_ptr<supervisor_heir> heir;  // never null
  std::function<bool(const std::string& id)> is_optional = [](const std::string&) { return false; };
  std::function<bool(const std::string& id)> is_withdrawn = {};  // see `group_supervisor_child`

  [[nodiscard]] bool is_group() const noexcept { return is_withdrawn != nullptr; }
};

}  // namespace troupe::supervision
