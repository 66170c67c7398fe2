#pragma once

#include <chrono>
#include <map>
#include <string>

// A canary that kills its node reports no error, so each node must show that it has survived it.

namespace troupe::rollouts {

/// Since 1970, by the clock of the store.
using store_time = std::chrono::milliseconds;

/// One start of a node that has had the service during a canary.
struct participant {
  std::string name;
  store_time started{0};
  store_time seen{0};     // It was alive then.
  bool has_left = false;  // by an orderly stop

  friend bool operator==(const participant&, const participant&) = default;
};

/// By the ids of the starts.
using participant_map = std::map<std::string, participant>;

/// Of each start it keeps the later report.
void merge_participants(participant_map& all, const participant_map& more);

/// A text is the name of a node, or empty.
struct node_losses {
  std::string unresponsive = {};  // It has neither reported since the given time, nor restarted.
  std::string twice_lost = {};
  store_time last_restart{0};  // of a node that was lost
};

[[nodiscard]] node_losses losses_among(const participant_map& all, store_time since);

}  // namespace troupe::rollouts
