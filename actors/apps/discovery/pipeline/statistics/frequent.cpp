#include "actors/apps/discovery/pipeline/statistics/frequent.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <set>

namespace troupe::statistics {

namespace {

constexpr std::size_t max_strings = 16;
constexpr std::size_t gram_bytes = 4;
constexpr std::size_t max_string_bytes = 32;
constexpr std::size_t max_run_bytes = 64;

using bytes_view = std::span<const std::uint8_t>;

std::uint32_t gram_at(bytes_view bytes, std::size_t offset) {
  return std::uint32_t{bytes[offset]} << 24U | std::uint32_t{bytes[offset + 1]} << 16U |
         std::uint32_t{bytes[offset + 2]} << 8U | bytes[offset + 3];
}

/// Counts 4-grams in a hash table of fixed size (open addressing). A 4-gram that finds no free slot
/// is not counted.
class gram_counter {
 public:
  struct entry {
    std::uint32_t gram = 0;
    std::uint32_t seen = 0;
    std::uint32_t message = 0;  // of the first occurrence
    std::uint32_t offset = 0;
  };

  explicit gram_counter(std::size_t expected)
      : slots_(std::bit_ceil(std::max<std::size_t>(1024, expected * 2))), entries_(1) {}

  void add(std::uint32_t gram, std::uint32_t message, std::size_t offset) {
    auto& slot = slots_[find(gram)];
    if (slot == free_slot) {
      slot = static_cast<std::uint32_t>(entries_.size());
      entries_.push_back({gram, 0, message, static_cast<std::uint32_t>(offset)});
    }
    if (entries_[slot].gram == gram) ++entries_[slot].seen;
  }

  [[nodiscard]] std::uint32_t seen(std::uint32_t gram) const {
    const auto& found = entries_[slots_[find(gram)]];
    return found.gram == gram ? found.seen : 0;
  }

  [[nodiscard]] std::span<const entry> entries() const { return std::span(entries_).subspan(1); }

 private:
  static constexpr std::uint32_t free_slot = 0;  // The first entry stays empty.

  [[nodiscard]] std::size_t find(std::uint32_t gram) const {
    const auto mask = slots_.size() - 1;
    auto index = (gram * 0x9e3779b1U >> 7U) & mask;
    for (int attempt = 0;
         attempt < 16 && slots_[index] != free_slot && entries_[slots_[index]].gram != gram;
         ++attempt) {
      index = (index + 1) & mask;
    }
    return index;
  }

  std::vector<std::uint32_t> slots_;  // indices of entries, since most slots stay free
  std::vector<entry> entries_;
};

bool is_repeated_byte(std::uint32_t gram) { return gram == (gram & 0xffU) * 0x01010101U; }

/// Extends a 4-gram to both sides as long as the next 4-gram occurs nearly as often.
ngram extended(const gram_counter& grams, bytes_view bytes, const gram_counter::entry& start) {
  const auto min_seen = start.seen - start.seen / 8;
  auto first = std::size_t{start.offset};
  auto end = first + gram_bytes;
  while (first > 0 && end - first < max_string_bytes &&
         grams.seen(gram_at(bytes, first - 1)) >= min_seen) {
    --first;
  }
  while (end < bytes.size() && end - first < max_string_bytes &&
         grams.seen(gram_at(bytes, end + 1 - gram_bytes)) >= min_seen) {
    ++end;
  }
  const auto found = bytes.subspan(first, end - first);
  return {std::string(found.begin(), found.end()), start.seen};
}

bool is_inside_another(const std::vector<ngram>& taken, const std::string& bytes) {
  return std::any_of(taken.begin(), taken.end(), [&](const ngram& other) {
    return other.bytes.find(bytes.substr(0, std::min<std::size_t>(bytes.size(), 6))) !=
           std::string::npos;
  });
}

void collect_runs(bytes_view bytes, std::vector<std::string>& out, std::set<std::string>& known) {
  std::size_t begin = 0;
  for (std::size_t offset = 0; offset <= bytes.size() && out.size() < max_strings; ++offset) {
    if (offset < bytes.size() && is_printable(bytes[offset])) continue;
    if (offset - begin >= gram_bytes) {
      const auto run = bytes.subspan(begin, std::min(offset - begin, max_run_bytes));
      std::string text(run.begin(), run.end());
      if (known.insert(text).second) out.push_back(std::move(text));
    }
    begin = offset + 1;
  }
}

gram_counter count_grams(const traffic_group& group, std::span<const std::uint32_t> sample,
                         const work_context& work) {
  const auto budget =
      std::array<std::size_t, 3>{4096, 8192, 65536}.at(static_cast<std::size_t>(work.effort));
  const auto bytes_per_message =
      std::max<std::size_t>(64, budget / std::max<std::size_t>(1, sample.size()));
  std::size_t available = 0;
  for (const auto index : sample)
    available += std::min<std::size_t>(group.messages[index].size, bytes_per_message);
  gram_counter grams(std::min(budget, available));
  std::size_t used = 0;
  for (const auto index : sample) {
    const auto bytes = group.payload(group.messages[index]);
    const auto end = std::min(bytes.size(), bytes_per_message);
    for (std::size_t offset = 0; offset + gram_bytes <= end; ++offset) {
      const auto gram = gram_at(bytes, offset);
      if (!is_repeated_byte(gram)) grams.add(gram, index, offset);
    }
    used += end;
    if (used >= budget || work.stop.stop_requested()) break;
  }
  return grams;
}

}  // namespace

std::vector<ngram> frequent_strings(const traffic_group& group,
                                    std::span<const std::uint32_t> sample,
                                    const work_context& work) {
  const auto grams = count_grams(group, sample, work);
  const auto min_seen = std::max<std::uint32_t>(2, static_cast<std::uint32_t>(sample.size() / 16));
  std::vector<gram_counter::entry> common;
  for (const auto& entry : grams.entries()) {
    if (entry.seen >= min_seen) common.push_back(entry);
  }
  std::sort(common.begin(), common.end(), [](const auto& a, const auto& b) {
    return a.seen != b.seen ? a.seen > b.seen : a.gram < b.gram;
  });
  std::vector<ngram> out;
  for (const auto& entry : common) {
    if (out.size() == max_strings || work.stop.stop_requested()) break;
    auto found = extended(grams, group.payload(group.messages[entry.message]), entry);
    if (!is_inside_another(out, found.bytes)) out.push_back(std::move(found));
  }
  return out;
}

std::vector<std::string> text_runs(const traffic_group& group,
                                   std::span<const std::uint32_t> sample,
                                   const std::stop_token& stop) {
  std::vector<std::string> out;
  std::set<std::string> known;
  for (const auto index : sample) {
    if (out.size() >= max_strings || stop.stop_requested()) break;
    collect_runs(group.payload(group.messages[index]), out, known);
  }
  return out;
}

}  // namespace troupe::statistics
