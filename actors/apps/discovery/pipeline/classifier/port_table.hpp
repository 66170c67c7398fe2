#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"
#include "actors/apps/discovery/pipeline/classifier/vote_model.hpp"

namespace troupe::classifier {

/// In how many training captures a label had a port.
struct port_use {
  std::uint16_t port = 0;
  std::uint8_t label = 0;
  std::uint8_t captures = 0;  // 255 means 255 or more
};

/// Returns the uses in the order of their ports.
[[nodiscard]] std::vector<port_use> learn_ports(std::span<const flow_origin> flows);

/// Returns the uses of the flow's ports, at most one for each label.
[[nodiscard]] std::vector<port_use> uses_of(std::span<const port_use> table,
                                            const flow_opening& opening);

/// A protocol that has the messages of another one, and is defined by its port. No payload tells them apart
/// reliably, so the classifier learns only the format.
struct port_variant {
  std::string_view name;
  std::string_view format;
  std::uint16_t port = 0;
};

/// Returns "DNS" for "LLMNR" and "MDNS", and other labels as they are.
[[nodiscard]] std::string_view format_label(std::string_view label);

/// Returns null if the ports of the flow define no variant of the format.
[[nodiscard]] const port_variant* variant_of(std::string_view format, const flow_opening& opening);

}  // namespace troupe::classifier
