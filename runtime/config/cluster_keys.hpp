#pragma once

#include <vector>

#include "runtime/config/keys.hpp"

namespace troupe {

/// The keys of the sections `cluster` and `store`. They are part of `config_keys`.
[[nodiscard]] std::vector<config_key> cluster_keys();

}  // namespace troupe
