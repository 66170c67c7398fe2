#pragma once

#include <bitset>

#include "actors/apps/detection/base/engine.hpp"

namespace troupe::detection {

class threat_set {
 public:
  void add(threat kind) { kinds_.set(static_cast<std::size_t>(kind)); }
  [[nodiscard]] bool has(threat kind) const { return kinds_.test(static_cast<std::size_t>(kind)); }
  [[nodiscard]] bool is_empty() const { return kinds_.none(); }

 private:
  std::bitset<threat_names.size()> kinds_;
};

}  // namespace troupe::detection
