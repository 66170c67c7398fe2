#pragma once

#include <span>
#include <string_view>

namespace troupe::explanation {

/// The name of the inputs of a network from `first_input` up to those of the next name.
struct evidence_name {
  std::size_t first_input = 0;
  std::string_view text;
  bool is_of_byte = true;  // Otherwise all positions have the same value.
};

/// These follow `grammar::column_evidence` and `grammar::keyword_evidence`.
[[nodiscard]] std::span<const evidence_name> column_evidence_names();
[[nodiscard]] std::span<const evidence_name> keyword_evidence_names();

}  // namespace troupe::explanation
