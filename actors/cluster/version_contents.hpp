#pragma once

#include <string>
#include <vector>

#include "actors/cluster/service_directory.hpp"

// Members may have other files under the same name of a version, as in a rolling update that keeps the name.
// A member that reports no content counts as equal to all.

namespace troupe::cluster {

/// Whether `other` could answer a call with another content than `own` has under the same name. `version` is the
/// one that the call names, or empty.
[[nodiscard]] bool has_other_content(const wire::Offer& own, const wire::Offer& other,
                                     const std::string& version);

/// A sentence for each version that takes calls, and of which the members have several contents.
[[nodiscard]] std::vector<std::string> content_differences(service_directory& directory);

}  // namespace troupe::cluster
