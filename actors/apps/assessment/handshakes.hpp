#pragma once

#include "actors/apps/assessment/byte_run.hpp"
#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// The offset at which TLS, DTLS or SSH begins in a run, if one does. It is above 0 after STARTTLS.
[[nodiscard]] std::optional<std::size_t> start_of_encryption(const byte_run& run);

/// Reports obsolete versions of TLS, DTLS, SSH, SMB and SNMP, and TLS with a null cipher. A version that is in
/// use weighs more than one that is only offered.
void assess_versions(const byte_run& run, group_assessment& report);

}  // namespace troupe::assessment
