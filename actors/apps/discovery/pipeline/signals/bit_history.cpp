#include "actors/apps/discovery/pipeline/signals/bit_history.hpp"

#include <bit>

namespace troupe::signals {

bool count_flips(payload before, payload after, std::vector<std::uint32_t>& flips) {
  constexpr std::uint32_t rare_flips = 16;
  bool is_rare = false;
  for (std::size_t byte = 0; byte < before.size(); ++byte)
    for (auto rest = static_cast<unsigned>(before[byte] ^ after[byte]); rest != 0; rest &= rest - 1)
      is_rare |= ++flips[8 * byte + static_cast<std::size_t>(std::countr_zero(rest))] <= rare_flips;
  return is_rare;
}

bit_history::bit_history(std::vector<payload> in_order)
    : messages(std::move(in_order)),
      size_bits(static_cast<std::uint32_t>(8 * messages.front().size())),
      flips(size_bits) {
  // Single steps at even distances could always meet the same phase of a counter, so runs are taken.
  constexpr std::size_t run_steps = 64;
  const std::size_t stride = messages.size() / 4096 + 1;
  for (std::uint32_t i = 1; i < messages.size(); ++i)
    if (count_flips(messages[i - 1], messages[i], flips) || i / run_steps % stride == 0)
      steps.push_back(i);
  for (std::uint32_t bit = 0; bit < size_bits; ++bit) {
    varying[bit] = flips[bit] > 0;
    ones[bit] = flips[bit] == 0 && read_bits(messages.front(), {bit, 1, byte_order::little}) != 0;
  }
}

std::vector<std::uint64_t> bit_history::values(const bit_range& range) const {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(messages.size());
  for (const payload message : messages) numbers.push_back(read_bits(message, range));
  return numbers;
}

}  // namespace troupe::signals
