#pragma once

#include <troupe/ids.hpp>

#include <map>
#include <set>
#include <string>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// What a node without seeds knows of its last run.
struct remembered_members {
  std::map<std::string, std::string> addresses = {};  // by name
  bool is_complete = true;                            // Otherwise it may have had further ones.

  [[nodiscard]] bool operator==(const remembered_members&) const = default;
};

/// Decides when a node without seeds may take itself for a cluster of its own. Its former cluster may have gone on, with the
/// states of all keys.
///
/// The question is settled as soon as a member of a running cluster has sent its view. Otherwise each former member must
/// turn out to have ended, and unknown ones get the time to dial this node. One that stays silent may be behind a
/// partition, so it is awaited until an operator removes it.
class former_members {
 public:
  /// `last_dial` is the time by which each member that looks for this node has reached it.
  void recall(const remembered_members& remembered, time_point last_dial);

  /// With the record of its Hello.
  void link_up(const wire::Member& peer, time_point now);
  /// The member has sent all records. Returns whether they are those of a running cluster.
  [[nodiscard]] bool receive_view(const std::string& name);
  /// No member of this cluster listens there.
  void note_absence(const std::string& address);
  /// Returns whether it was awaited.
  bool forget(const std::string& name) { return awaited_.erase(name) > 0; }

  [[nodiscard]] bool is_settled(time_point now) const {
    return awaited_.empty() && now >= last_dial_;
  }
  /// The addresses by name.
  [[nodiscard]] const std::map<std::string, std::string>& awaited() const noexcept {
    return awaited_;
  }
  [[nodiscard]] time_point last_dial() const noexcept { return last_dial_; }

 private:
  std::map<std::string, std::string> awaited_;
  time_point last_dial_ = time_point::min();
  // They have come without a cluster, so their views only repeat that of this node.
  std::set<std::string> newcomers_;
};

}  // namespace troupe::cluster
