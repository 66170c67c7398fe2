#pragma once

#include <stdexcept>
#include <string>

#include "chaos/engine/scenario/scenario_reader.hpp"

namespace troupe::chaos {

inline scenario scenario_of(const std::string& text) {
  auto read = read_scenario(text, "test.yaml");
  if (!read) throw std::runtime_error(read.error().text);
  return *std::move(read);
}

}  // namespace troupe::chaos
