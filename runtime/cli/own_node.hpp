#pragma once

#include <cstdint>
#include <string>

namespace troupe::cli {

enum class port_holder : std::uint8_t { nobody, own_node, stranger };

/// Finds out from /proc who listens on the port of a URL on this machine. A node of this user is a process
/// of this user that runs the command `node`, or this same program. Anybody else on that port, at whichever
/// address, makes it `stranger`, and so does a URL or a /proc that cannot be read.
[[nodiscard]] port_holder holder_of_port(const std::string& url);

}  // namespace troupe::cli
