#pragma once

#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <filesystem>
#include <string>

namespace troupe::cluster {

/// Returns the secret that members without TLS prove to each other. It is in `cluster.secret_file`, or else in the file
/// "cluster-secret" of `state_folder`. A missing file is made, and all processes that start together get the same.
///
/// Returns `bad_config` for a file that cannot be used. If the default file cannot be made, it logs that and returns an
/// empty text: the node then links only with processes of its own user.
[[nodiscard]] result<std::string> load_secret(const cluster_section& settings,
                                              const std::filesystem::path& state_folder,
                                              const logger& log);

}  // namespace troupe::cluster
