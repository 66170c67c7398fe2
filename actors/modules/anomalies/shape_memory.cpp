#include "actors/modules/anomalies/shape_memory.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::anomalies {

novelty shape_memory::push(const shape& current, std::uint32_t stretch) {
  const novelty found = kept_ > 0 ? compare(current) : novelty{};
  if (waited_ == 0 || found.distance > candidate_distance_) {
    candidate_ = current;
    candidate_distance_ = static_cast<float>(found.distance);
  }
  if (++waited_ >= stretch) keep_candidate();
  return found;
}

novelty shape_memory::compare(const shape& current) const {
  std::array<float, capacity> squares{};
  for (std::size_t i = 0; i < capacity; ++i) {
    for (std::size_t axis = 0; axis < current.size(); ++axis) {
      const float difference = current[axis] - coordinates_[axis][i];
      squares[i] += difference * difference;
    }
  }
  const std::span known(squares.data(), std::min<std::uint64_t>(kept_, capacity));
  // Floats that are not negative have the order of their bits, and the minimum of integers is vectorized.
  const auto bits_of = [](float square) { return std::bit_cast<std::int32_t>(square); };
  std::int32_t min_bits = bits_of(known.front());
  for (const float square : known) min_bits = std::min(min_bits, bits_of(square));
  const auto nearest =
      static_cast<std::size_t>(std::ranges::find(known, min_bits, bits_of) - known.begin());
  double length = 0;
  for (const auto& tree : trees_) length += tree.path_length(current);
  // Trees cut only inside of what they have seen. A cut between that and a shape outside would isolate it
  // at once, so the path shrinks by the chance of such a cut.
  double inside = 0;
  double total = 0;
  for (std::size_t axis = 0; axis < current.size(); ++axis) {
    inside += max_[axis] - min_[axis];
    total += std::max(max_[axis], current[axis]) - std::min(min_[axis], current[axis]);
  }
  if (total > 0) length *= inside / total;
  static const double usual_length = mean_path_length(sample_size);
  return {.distance = std::sqrt(squares[nearest]),
          .neighbour_distance = distances_[nearest],
          .isolation = std::exp2(-length / static_cast<double>(trees_.size()) / usual_length)};
}

void shape_memory::keep_candidate() {
  const std::size_t position = kept_++ % capacity;
  for (std::size_t axis = 0; axis < candidate_.size(); ++axis) {
    coordinates_[axis][position] = candidate_[axis];
    const auto [low, high] = std::ranges::minmax(
        std::span(coordinates_[axis].data(), std::min<std::uint64_t>(kept_, capacity)));
    min_[axis] = low;
    max_[axis] = high;
  }
  distances_[position] = candidate_distance_;
  waited_ = 0;
  // The forest is renewed one tree at a time, so that no point pays for all of it.
  if (kept_ == 1) {
    for (std::size_t index = 0; index < trees_.size(); ++index) grow_tree(index);
  } else if (kept_ <= 2 * trees_.size()) {
    grow_tree(kept_ % trees_.size());
  } else if (kept_ % 4 == 0) {
    grow_tree(kept_ / 4 % trees_.size());
  }
}

void shape_memory::grow_tree(std::size_t index) {
  const std::uint64_t seed = mix(kept_, index + 1);
  const auto known = static_cast<std::uint32_t>(std::min<std::uint64_t>(kept_, capacity));
  std::array<std::uint32_t, sample_size> sample{};
  for (std::size_t i = 0; i < sample_size; ++i)
    sample[i] = static_cast<std::uint32_t>(mix(~seed, i)) % known;
  trees_[index].grow(sample, coordinates_.size(), seed,
                     [&](std::uint32_t row, std::size_t axis) { return coordinates_[axis][row]; });
}

void shape_memory::transfer(state_archive& archive) {
  archive(kept_, waited_, candidate_distance_, candidate_, min_, max_, coordinates_, distances_,
          trees_);
  for (const auto& tree : trees_) archive.require(tree.max_feature() < coordinates_.size());
}

}  // namespace troupe::anomalies
