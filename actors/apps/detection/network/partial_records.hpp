// Records that show only a part of their flow: samples, one direction, or a firewall's denial.
#pragma once

#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {

/// Whether a record of one direction has only responses that a service has amplified. Readers take the
/// receiver of a response for the flow's source, but this one may be a victim.
[[nodiscard]] bool has_only_amplified_responses(const flow_record& record);

/// Corrects the outcome that the counts and flags alone suggest. `is_new_contact` says that the source has not
/// been seen with this target.
void correct_partial_record(const flow_record& record, bool is_new_contact, feature_row& row);

}  // namespace troupe::detection
