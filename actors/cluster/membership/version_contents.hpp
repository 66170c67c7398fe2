#pragma once

#include <string>
#include <vector>

#include "actors/cluster/membership/service_directory.hpp"

// Members may have other files under the same name of a version, as in a rolling update that keeps the name.
// Then only one content answers, and overrules the others: that which was deployed, or else that of the oldest
// member that stays. Members whose Python packages alone differ all answer, but take none of each other's calls.
// A member that reports no content counts as equal to all.

namespace troupe::cluster {

/// Whether `other` could answer a call with another content than `own` has under the same name. `version` is the
/// one that the call names, or empty.
[[nodiscard]] bool has_other_content(const wire::Offer& own, const wire::Offer& other,
                                     const std::string& version);

/// Only served models do, and each of their versions that the members offer by itself.
[[nodiscard]] inline bool may_have_contents(const wire::Offer& offer) {
  return !offer.contents().empty() || offer.service().contains('@');
}

/// Whether `node` must not answer this call, because it might do so with a content that is overruled. `service`
/// may be one version, as "scorer@2.0". `version` is the one that the call names, or empty.
[[nodiscard]] bool is_overruled(service_directory& directory, const member& node,
                                const std::string& service, const std::string& version);

/// A sentence for each version that takes calls, and of which the members have several contents.
[[nodiscard]] std::vector<std::string> content_differences(service_directory& directory);

}  // namespace troupe::cluster
