#include "actors/apps/discovery/pipeline/grammar/columns.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/entropy.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

/// One scope and those that it is compared with. These are empty if there are none.
struct column_row {
  bytes_view bytes;
  bytes_view in_stream = {};
  bytes_view similar = {};
  bytes_view request = {};
  double seconds_since_similar = 0;
};

std::size_t differences(bytes_view left, bytes_view right) {
  std::uint8_t count = left.size() != right.size() ? 2 : 0;
  for (std::size_t i = 0; i < std::min<std::size_t>({left.size(), right.size(), 24}); ++i)
    if (left[i] != right[i]) ++count;
  return count;
}

std::size_t distance_between(const scope& left, const scope& right, bool is_same_flow) {
  return differences(left.bytes, right.bytes) + (is_same_flow ? 0 : 2) +
         (left.begin != right.begin ? 1 : 0);
}

column_row row_of(std::span<const scope> scopes, const sample_list& samples, std::size_t index) {
  constexpr std::size_t recent_scopes = 5;
  const auto& own = scopes[index];
  const auto& origin = samples[own.sample_index];
  column_row row{own.bytes};
  if (origin.request != sample::no_request && samples[origin.request].bytes.size() > own.begin)
    row.request = samples[origin.request].bytes.subspan(own.begin);
  auto min_distance = SIZE_MAX;
  for (std::size_t back = 1; back <= index && (back <= recent_scopes || row.in_stream.empty());
       ++back) {
    const auto& earlier = scopes[index - back];
    const auto& other = samples[earlier.sample_index];
    if (row.in_stream.empty() && other.flow == origin.flow && other.dir == origin.dir)
      row.in_stream = earlier.bytes;
    if (back > recent_scopes) continue;
    const auto distance = distance_between(own, earlier, other.flow == origin.flow);
    if (distance >= min_distance) continue;
    min_distance = distance;
    row.similar = earlier.bytes;
    row.seconds_since_similar = seconds_of(origin) - seconds_of(other);
  }
  return row;
}

constexpr std::size_t fine_class_of(std::uint32_t byte) {
  if (byte < 2) return byte;
  if (byte < 32) return byte <= 4 ? 2 : 3;
  if (byte == 255) return 9;
  if (byte >= 127) return byte < 192 ? 7 : 8;
  if (byte >= '0' && byte <= '9') return 5;
  return (byte | 32U) >= 'a' && (byte | 32U) <= 'z' ? 6 : 4;
}

/// The features of `column` for a column with only one value.
struct value_features {
  std::size_t fine_class = 0;
  float mean = 0;
  float value_bits = 0;
  float set_bits = 0;
  float is_bcd = 0;
};

constexpr auto features_by_value = [] {
  std::array<value_features, 256> table{};
  for (unsigned value = 0; value < table.size(); ++value)
    table[value] = {.fine_class = fine_class_of(value),
                    .mean = fraction(value, 255),
                    .value_bits = fraction(std::bit_width(value), 8),
                    .set_bits = fraction(std::popcount(value), 8),
                    .is_bcd = indicator(value < 0xa0 && value % 16 < 10)};
  return table;
}();

/// Returns how the bytes at `offset` - 1 and `offset` differ as a big-endian and a little-endian number.
std::array<int, 2> pair_differences(bytes_view now, bytes_view before, std::uint32_t offset) {
  const int left = now[offset - 1] - before[offset - 1];
  const int right = now[offset] - before[offset];
  return {static_cast<std::int16_t>(256 * left + right),
          static_cast<std::int16_t>(256 * right + left)};
}

column_steps describe_steps(std::span<const column_row> rows, bytes_view column_row::*earlier,
                            std::uint32_t offset) {
  column_steps out;
  int steps = 0;
  int left_changes = 0;
  for (const auto& row : rows) {
    const auto before = row.*earlier;
    if (offset >= before.size()) continue;
    ++steps;
    const bool left_changed = offset > 0 && row.bytes[offset - 1] != before[offset - 1];
    left_changes += left_changed ? 1 : 0;
    const auto step = static_cast<std::int8_t>(row.bytes[offset] - before[offset]);
    if (step == 0) continue;
    out.changes += 1;
    out.adds_one += indicator(step == 1);
    out.rises += indicator(step > 0);
    out.step_bits += features_by_value[static_cast<unsigned>(std::abs(step))].value_bits;
    if (!left_changed) continue;
    out.left_follows += 1;
    const auto pairs = pair_differences(row.bytes, before, offset);
    for (const auto order : {0U, 1U}) out.carries[order] += indicator(std::abs(pairs[order]) < 128);
  }
  for (auto& carries : out.carries) carries = fraction(carries, out.left_follows);
  out.follows_left = fraction(out.left_follows, left_changes);
  for (auto* count : {&out.adds_one, &out.rises, &out.step_bits, &out.left_follows})
    *count = fraction(*count, out.changes);
  out.changes = fraction(out.changes, steps);
  return out;
}

struct value_count {
  std::uint8_t value = 0;
  std::uint16_t count = 0;
};

/// Writes the different values of a column to `out`, as they first occur.
void count_values(std::vector<value_count>& out, std::span<const column_row> rows,
                  std::uint32_t offset) {
  const auto first = rows.front().bytes[offset];
  out.assign(1, {first, static_cast<std::uint16_t>(rows.size())});
  // Most columns are constant, and clearing the table would take longer than the rest.
  if (std::ranges::all_of(rows, [&](const auto& row) { return row.bytes[offset] == first; }))
    return;
  std::array<std::uint16_t, 256> counts{};
  out.resize(rows.size());
  std::size_t distinct = 0;
  for (const auto& row : rows) {
    out[distinct].value = row.bytes[offset];
    distinct += counts[row.bytes[offset]]++ == 0 ? 1U : 0U;
  }
  out.resize(distinct);
  for (auto& [value, count] : out) count = counts[value];
}

void describe_values(column& out, std::span<const value_count> values, std::size_t row_count) {
  const unsigned first = values.front().value;
  auto [low, high] = std::pair{first, first};
  unsigned varying = 0;
  double logs = 0;
  for (const auto& [byte, count] : values) {
    const unsigned value = byte;
    const auto weight = fraction(count, row_count);
    logs += n_log_n(count);
    const auto& features = features_by_value[value];
    out.classes[features.fine_class] += weight;
    out.most_frequent = std::max(out.most_frequent, weight);
    out.mean += weight * features.mean;
    out.value_bits += weight * features.value_bits;
    out.set_bits += weight * features.set_bits;
    out.is_bcd += weight * features.is_bcd;
    varying |= value ^ first;
    low = std::min(low, value);
    high = std::max(high, value);
  }
  out.log_count = log_scale(row_count - 1, 8);
  out.entropy = fraction(entropy_bits(logs, row_count), 8);
  out.variety = fraction(out.entropy, out.log_count);
  out.is_constant = indicator(varying == 0 && row_count > 1);
  out.distinct = log_scale(values.size() - 1, 6);
  out.varying_bits = features_by_value[varying].set_bits;
  out.log_range = log_scale(high - low, 8);
}

/// Returns the entropy of a column and its left neighbour together, on the scale of `column::entropy`.
float pair_entropy(std::span<const column_row> rows, std::uint32_t offset) {
  // Pairs with the same hash count as one, which hardly changes the entropy of a hundred rows.
  std::array<std::uint16_t, 1024> counts{};
  const auto slot = [&](const column_row& row) {
    return (row.bytes[offset - 1] * 256U + row.bytes[offset]) * 0x9e3779b1U >> 22U;
  };
  for (const auto& row : rows) ++counts[slot(row)];
  double logs = 0;
  for (const auto& row : rows) logs += n_log_n(std::exchange(counts[slot(row)], 0));
  return fraction(entropy_bits(logs, rows.size()), 8);
}

void describe_pair(column& out, const column& left, std::span<const column_row> rows,
                   std::uint32_t offset) {
  std::array<int, 4> zeros{};
  std::array<int, 2> low{};
  std::array<int, 2> high{};
  int equal = 0;
  // In two constant columns, one row speaks for all.
  if (out.is_constant > 0 && left.is_constant > 0) rows = rows.first(1);
  for (const auto& row : rows) {
    ++zeros[(row.bytes[offset - 1] != 0 ? 2U : 0U) + (row.bytes[offset] != 0 ? 1U : 0U)];
    equal += row.bytes[offset - 1] == row.bytes[offset] ? 1 : 0;
    const auto pairs = pair_differences(row.bytes, rows.front().bytes, offset);
    for (const auto order : {0U, 1U}) {
      low[order] = std::min(low[order], pairs[order]);
      high[order] = std::max(high[order], pairs[order]);
    }
  }
  for (std::size_t i = 0; i < out.zeros.size(); ++i) out.zeros[i] = fraction(zeros[i], rows.size());
  out.equals_left = fraction(equal, rows.size());
  for (const auto order : {0U, 1U})
    out.pair_log_range[order] = log_scale(high[order] - low[order], 16);
  if (const auto smaller = std::min(left.entropy, out.entropy); smaller > 0.01F)
    out.shared_information =
        std::clamp((left.entropy + out.entropy - pair_entropy(rows, offset)) / smaller, 0.0F, 1.0F);
}

void describe_relations(column& out, std::span<const column_row> rows, std::uint32_t offset) {
  int answers = 0;
  int echoes = 0;
  int size_changes = 0;
  int fitting_changes = 0;
  auto before = rows.back().bytes;
  for (const auto& row : rows) {
    if (offset < row.request.size()) {
      ++answers;
      echoes += row.request[offset] == row.bytes[offset] ? 1 : 0;
    }
    if (row.bytes.size() != before.size()) {
      ++size_changes;
      const auto unexplained =
          row.bytes.size() - before.size() - row.bytes[offset] + before[offset];
      fitting_changes += unexplained % 256 == 0 ? 1 : 0;
    }
    before = row.bytes;
  }
  out.echoes = fraction(echoes, answers);
  out.follows_size = fraction(fitting_changes, size_changes);
}

float follows_time(std::span<const column_row> rows, std::uint32_t offset, byte_order order) {
  int steps = 0;
  int fitting = 0;
  for (const auto& row : rows.last(std::min<std::size_t>(rows.size(), 8))) {
    const auto seconds = row.seconds_since_similar;
    if (seconds < 0.1 || offset + 4 > std::min(row.bytes.size(), row.similar.size())) continue;
    ++steps;
    const auto ticks =
        static_cast<std::uint32_t>(parser::read_number(row.bytes.subspan(offset, 4), order) -
                                   parser::read_number(row.similar.subspan(offset, 4), order));
    const auto fits = [&](double rate) {
      return std::abs(ticks - seconds * rate) < 1 + seconds * rate / 50;
    };
    if (ticks > 0 && (fits(1) || fits(100) || fits(1000))) ++fitting;
  }
  return fraction(fitting, steps);
}

}  // namespace

std::vector<column> describe_columns(std::span<const scope> scopes, const sample_list& samples,
                                     std::uint32_t end) {
  std::vector<column_row> rows;
  rows.reserve(scopes.size());
  for (std::size_t i = 0; i < scopes.size(); ++i) rows.push_back(row_of(scopes, samples, i));
  std::vector<column> columns(end);
  std::vector<value_count> values;
  const auto common_size = min_size(scopes);
  for (std::uint32_t offset = 0; offset < end; ++offset) {
    if (offset >= common_size)
      std::erase_if(rows, [&](const column_row& row) { return offset >= row.bytes.size(); });
    if (rows.empty()) break;
    auto& out = columns[offset];
    out.present = fraction(rows.size(), scopes.size());
    count_values(values, rows, offset);
    describe_values(out, values, rows.size());
    if (offset > 0) describe_pair(out, columns[offset - 1], rows, offset);
    describe_relations(out, rows, offset);
    out.follows_time = {follows_time(rows, offset, byte_order::big),
                        follows_time(rows, offset, byte_order::little)};
    if (out.is_constant > 0) continue;
    out.in_stream = describe_steps(rows, &column_row::in_stream, offset);
    out.from_similar = describe_steps(rows, &column_row::similar, offset);
  }
  return columns;
}

}  // namespace troupe::grammar
