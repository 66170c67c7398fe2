#include "actors/modules/rollouts/betting_test.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::rollouts {
namespace {

// Its mean is the loss of the candidate minus that of the active version.
double difference_of(const observed_loss& observed, double fraction) {
  return observed.is_candidate ? observed.loss / fraction : -observed.loss / (1 - fraction);
}

// `payoff` is at least -1, so nobody loses everything.
void bet(capital& logarithms, double payoff, double count) {
  double stake = 0.75;
  for (double& logarithm : logarithms) {
    logarithm += count * std::log1p(stake * payoff);
    stake /= 2;
  }
}

}  // namespace

void bets::bet_on_failure(const observed_loss& observed, double fraction) noexcept {
  bet(fail, (1 - fraction) * difference_of(observed, fraction), observed.count);
}

void bets::bet_on_pass(const observed_loss& observed, double fraction, double margin) noexcept {
  bet(pass, fraction * (margin - difference_of(observed, fraction)), observed.count);
}

void bets::add(const bets& other) noexcept {
  for (std::size_t index = 0; index < fail.size(); ++index) {
    fail[index] += other.fail[index];
    pass[index] += other.pass[index];
  }
}

double evidence_of(const capital& logarithms) noexcept {
  const double highest = std::ranges::max(logarithms);
  double sum = 0;
  for (const double logarithm : logarithms) sum += std::exp(logarithm - highest);
  return highest + std::log(sum / static_cast<double>(logarithms.size()));
}

}  // namespace troupe::rollouts
