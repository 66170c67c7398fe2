#include "chaos/swarm/coverage.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <iterator>

namespace troupe::chaos {

std::size_t coverage::add(const scenario& played, const run_result& result) {
  const auto before = reached_.size();
  for (const auto& [counter, value] : result.counters) {
    counters_.insert(counter);
    if (value <= 0) continue;
    reached_.insert(counter);
    for (const auto& fault : played.faults) {
      reached_.insert(concat({counter, " with ", fault.family->name}));
    }
  }
  return reached_.size() - before;
}

std::vector<std::string> coverage::missing() const {
  std::vector<std::string> out;
  std::ranges::set_difference(counters_, reached_, std::back_inserter(out));
  return out;
}

}  // namespace troupe::chaos
