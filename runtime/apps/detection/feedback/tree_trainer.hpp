#pragma once

#include <troupe/options.hpp>
#include <troupe/retraining.hpp>

namespace troupe::detection {

/// Lets judged alerts add trees to the models "ddos" and "malware", if these are configured. `start` starts
/// their services. `retraining` may be null.
void add_tree_trainers(retraining_handle* retraining, const options& settings,
                       const std::function<error()>& start);

}  // namespace troupe::detection
