#pragma once

#include <troupe/restore.hpp>

namespace troupe::privacy {

/// A restore keeps the legal holds as they are, and repeats the erasures that the backup does not have.
[[nodiscard]] restore_rules privacy_restore_rules();

}  // namespace troupe::privacy
