#pragma once

#include <troupe/log.hpp>
#include <troupe/models.hpp>
#include <troupe/published.hpp>

#include "runtime/apps/detection/input/protocol_names.hpp"

namespace troupe::detection {

/// The version of the classifier that names the flows of a node with the registry.
struct active_classifier {
  classifier_ptr model = {};  // null if the configured one is missing
  std::string version = {};
  std::string problem = {};  // why that may not be the active version
};

using followed_classifier = std::shared_ptr<const published<active_classifier>>;

/// Blocks until the first version is loaded. While the store is down, the last one stays. In place of one that
/// cannot be used, `configured` names the flows, which may be null.
[[nodiscard]] followed_classifier follow_classifier(model_registry& registry,
                                                    const classifier_ptr& configured,
                                                    const logger& log);

/// Like `classifier_namer`. It forgets the names of all services when the version changes.
[[nodiscard]] protocol_namer following_namer(const followed_classifier& followed);

}  // namespace troupe::detection
