#pragma once

// The inputs and the arithmetic of the programs, without actors. Problems.java has the same.

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::bench::savina {

using number = std::uint64_t;
using numbers = std::vector<number>;

constexpr number ring_length = 100;
constexpr number creature_count = 100;
constexpr number peer_count = 120;
constexpr number reader_count = 20;
constexpr number seat_count = 20;
constexpr number account_count = 1000;
constexpr number opening_balance = 1'000'000;
constexpr number strip_count = 100;
constexpr number solver_count = 20;
constexpr number distributed_rows = 4;
constexpr number primes_in_filter = 1000;
constexpr number max_sorted_alone = 2048;
constexpr number skynet_width = 10;
constexpr number pair_count = 8;
constexpr number receiver_count = 60;
constexpr number supplier_count = 40;
constexpr number consumer_count = 20;
constexpr number buffer_capacity = 50;
constexpr number series_count = 10;
constexpr number channel_count = 8;
constexpr number stages_in_channel = 3;
constexpr number tap_count = 16;

/// A pseudorandom number of 31 bits.
constexpr number scatter(number index) {
  const number product = (index + 1) * 0x9e3779b97f4a7c15;
  return (product ^ (product >> 32)) * 0x9e3779b97f4a7c15 >> 33;
}

/// Of the colours 0, 1 and 2, two different ones give the third.
constexpr number complement(number first, number second) { return (6 - first - second) % 3; }

constexpr number pinged_peer(number sender, number step) {
  return scatter(step * peer_count + sender) % peer_count;
}

/// Each tenth step writes. Readers have their own entries, so that the result is the same in any order.
struct word_table {
  std::unordered_map<number, number> entries;

  number access(number reader, number step) {
    number& value = entries[scatter(step) % 500 * reader_count + reader];
    if (step % 10 == 0) value = step + reader;
    return value;
  }
};

/// The forks of the philosophers. `serve` gets each seat that may eat now.
class dining_table {
 public:
  void request(number seat, const auto& serve) {
    seats_.at(seat) = phase::hungry;
    offer(seat, serve);
  }
  void release(number seat, const auto& serve) {
    seats_.at(seat) = phase::thinking;
    offer(left(seat), serve);
    offer(right(seat), serve);
  }

 private:
  enum class phase : std::uint8_t { thinking, hungry, eating };

  static number left(number seat) { return (seat + seat_count - 1) % seat_count; }
  static number right(number seat) { return (seat + 1) % seat_count; }
  void offer(number seat, const auto& serve) {
    if (seats_[seat] != phase::hungry) return;
    if (seats_[left(seat)] == phase::eating || seats_[right(seat)] == phase::eating) return;
    seats_[seat] = phase::eating;
    serve(seat);
  }

  std::array<phase, seat_count> seats_ = {};
};

/// The target is above the source, so that accounts never wait for each other in a circle.
struct payment {
  explicit payment(number index)
      : source(scatter(2 * index) % (account_count * 8 / 10)),
        target(source + 1 + scatter(2 * index + 1) % (account_count - source - 1)),
        amount(1 + index % 100) {}

  number source;
  number target;
  number amount;
};

/// A queue between suppliers and consumers. `resume` gets each supplier that may put its next item, and `deliver` a
/// consumer and its item. An item that does not fit waits outside, and its supplier with it.
class item_buffer {
 public:
  item_buffer() {
    for (number consumer = 0; consumer < consumer_count; ++consumer) idle_.push_back(consumer);
  }

  void put(number supplier, number item, const auto& resume, const auto& deliver) {
    if (!idle_.empty()) {
      deliver(pop(idle_), item);
    } else if (items_.size() < buffer_capacity) {
      items_.push_back(item);
    } else {
      blocked_.emplace_back(supplier, item);
      return;
    }
    resume(supplier);
  }
  void take(number consumer, const auto& resume, const auto& deliver) {
    if (items_.empty()) return idle_.push_back(consumer);
    deliver(consumer, pop(items_));
    if (blocked_.empty()) return;
    const auto [supplier, item] = pop(blocked_);
    items_.push_back(item);
    resume(supplier);
  }

 private:
  template <class Value>
  static Value pop(std::deque<Value>& queue) {
    const Value first = queue.front();
    queue.pop_front();
    return first;
  }

  std::deque<number> idle_;
  std::deque<number> items_;
  std::deque<std::pair<number, number>> blocked_;
};

/// Terms of the logistic map are in units of 2^-24, since it would magnify any difference in rounding.
constexpr number first_term = number{1} << 22;

/// The rate of a series is in units of 2^-10, and between 3.6 and 3.9.
constexpr number next_term(number series, number term) {
  const number rate = 3700 + 30 * series;
  return rate * term * ((number{1} << 24) - term) >> 34;
}

/// The area below a curve between `strip` and `strip + 1`, in millionths.
inline number strip_area(number strip, number trapezoids) {
  const double width = 1 / static_cast<double>(trapezoids);
  const auto height = [&](number index) {
    const double x = static_cast<double>(strip) + static_cast<double>(index) * width;
    return std::sqrt(1 + x * x * x) / (1 + x);
  };
  double sum = (height(0) + height(trapezoids)) / 2;
  for (number index = 1; index < trapezoids; ++index) sum += height(index);
  return static_cast<number>(sum * width * 1e6);
}

/// A chessboard with queens in its first rows. The masks are about the next row.
struct board {
  number free_columns = 0;
  number rising = 0;
  number falling = 0;
  number rows = 0;

  static board empty(number size) { return {.free_columns = (number{1} << size) - 1}; }

  void for_each_move(const auto& visit) const {
    for (number safe = free_columns & ~(rising | falling); safe != 0; safe &= safe - 1) {
      const number queen = number{1} << std::countr_zero(safe);
      visit(board{.free_columns = free_columns ^ queen,
                  .rising = (rising | queen) << 1,
                  .falling = (falling | queen) >> 1,
                  .rows = rows + 1});
    }
  }
  [[nodiscard]] number solutions() const {
    number count = free_columns == 0 ? 1 : 0;
    for_each_move([&](const board& next) { count += next.solutions(); });
    return count;
  }
};

inline bool has_factor(number candidate, const numbers& primes) {
  return std::ranges::any_of(primes, [&](number prime) {
    return static_cast<std::uint32_t>(candidate) % static_cast<std::uint32_t>(prime) == 0;
  });
}

inline numbers unsorted(number size) {
  numbers values(size);
  for (number index = 0; index < size; ++index) values[index] = scatter(index);
  return values;
}

inline numbers sorted(numbers values) {
  std::ranges::sort(values);
  return values;
}

/// The values below, at and above a pivot.
using partition = std::array<numbers, 3>;

inline partition split(const numbers& values) {
  const number pivot = values[values.size() / 2];
  partition parts;
  for (const number value : values)
    parts[std::size_t{value >= pivot} + std::size_t{value > pivot}].push_back(value);
  return parts;
}

inline numbers joined(const partition& parts) {
  numbers values;
  values.reserve(parts[0].size() + parts[1].size() + parts[2].size());
  for (const numbers& part : parts) values.insert(values.end(), part.begin(), part.end());
  return values;
}

/// A stage of a filter bank. The middle one of a channel zeroes seven of eight samples, and the others are FIR filters.
class signal_filter {
 public:
  signal_filter() = default;
  signal_filter(number channel, number position) : channel_(channel), is_sampler_(position == 1) {
    for (number tap = 0; tap < tap_count; ++tap)
      weights_[tap] = scatter((channel * stages_in_channel + position) * tap_count + tap) % 256;
  }

  number apply(number step, number value) {
    if (is_sampler_) return step % channel_count == channel_ ? value : 0;
    history_[step % tap_count] = value;
    number sum = 0;
    for (number tap = 0; tap < tap_count; ++tap)
      sum += weights_[tap] * history_[(step - tap) % tap_count];
    return sum;
  }

 private:
  number channel_ = 0;
  bool is_sampler_ = false;
  std::array<number, tap_count> weights_ = {};
  std::array<number, tap_count> history_ = {};
};

/// Adds the channels of a filter bank for each step, and keeps the `checksum` of these sums.
class channel_mixer {
 public:
  explicit channel_mixer(number steps = 0) : sums_(steps), counts_(steps) {}

  /// Returns whether the last step is complete.
  bool add(number step, number value) {
    sums_[step] += value;
    if (++counts_[step] < channel_count) return false;
    checksum_ = checksum_ * 31 + sums_[step];
    return step + 1 == sums_.size();
  }
  [[nodiscard]] number checksum() const { return checksum_; }

 private:
  numbers sums_;
  numbers counts_;
  number checksum_ = 0;
};

/// It depends on the order.
inline number checksum(const numbers& values) {
  number sum = 0;
  for (const number value : values) sum = sum * 31 + value;
  return sum;
}

}  // namespace troupe::bench::savina
