#pragma once

#include <stdexcept>
#include <string>

#include "chaos/cli/workloads.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"

namespace troupe::chaos {

inline scenario scenario_of(const std::string& text, const stage_setup& stages = {}) {
  auto read = read_scenario(text, "test.yaml", shipped_workloads(stages));
  if (!read) throw std::runtime_error(read.error().text);
  return *std::move(read);
}

}  // namespace troupe::chaos
