#pragma once

#include <troupe/options.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <string>
#include <string_view>

namespace troupe {

/// The path `STORE.KIND-HASH` of a file that a node leaves for its own next start. The hash tells apart the nodes
/// that share the folder of `store.file`.
[[nodiscard]] inline std::string node_file(const options& settings, const std::string& store_file,
                                           std::string_view kind) {
  const std::string identity =
      concat({settings.node.name, "\n", settings.cluster.listen, "\n", settings.store.postgresql,
              "\n", settings.http.enabled ? std::to_string(settings.http.port) : ""});
  return concat({store_file, ".", kind, "-", http::sha256_hex(identity).substr(0, 12)});
}

}  // namespace troupe
