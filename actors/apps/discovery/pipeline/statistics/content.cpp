#include "actors/apps/discovery/pipeline/statistics/content.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdio>
#include <optional>

#include "actors/apps/discovery/pipeline/statistics/text_bytes.hpp"

namespace troupe::statistics {

namespace {

constexpr std::array<std::size_t, 7> header_sizes{0, 4, 8, 16, 24, 32, 64};

// Among 128 uniform bytes there are 32 pairs of equal bytes, with a standard deviation of 6. Bytes
// with one bit of redundancy have twice as many. From this size on, the two can be distinguished.
constexpr std::uint64_t min_uniform_bytes = 128;
constexpr std::uint64_t min_entropy_bytes = 1024;  // each value is expected 4 times
constexpr std::uint64_t min_text_bytes = 5;        // as many random bytes are all printable in 1 %
constexpr double max_uniform_distance = 4.0;       // standard deviations
constexpr double min_equal_pairs = 6;              // uniform bytes have fewer
constexpr double compressed_entropy = 7.5;         // bits per byte

std::uint64_t total(const byte_counts& counts) {
  std::uint64_t sum = 0;
  for (const auto seen : counts) sum += seen;
  return sum;
}

bool has_compression_header(std::span<const std::uint8_t> bytes) {
  if (bytes.size() < 12) return false;
  const bool gzip = bytes[0] == 0x1f && bytes[1] == 0x8b && bytes[2] == 8;
  const bool zlib = bytes[0] == 0x78 && (bytes[0] * 256 + bytes[1]) % 31 == 0;
  return gzip || zlib;
}

template <class... Values>
std::string formatted(const char* pattern, Values... values) {
  std::array<char, 160> text{};
  std::snprintf(text.data(), text.size(), pattern, values...);
  return text.data();
}

struct content_counts {
  std::array<byte_counts, header_sizes.size()> after_header{};  // by header size
  std::size_t messages = 0;
  std::size_t text = 0;
  std::size_t compressed = 0;
};

content_counts count_content(const traffic_group& group, std::span<const std::uint32_t> sample,
                             const std::stop_token& stop) {
  content_counts out;
  for (const auto index : sample) {
    if (out.messages % 16 == 15 && stop.stop_requested()) break;
    const auto bytes = group.payload(group.messages[index]);
    ++out.messages;
    if (is_text(bytes)) ++out.text;
    if (has_compression_header(bytes)) ++out.compressed;
    // Count each byte once, for the largest header size before it. The loop below adds these counts
    // to those of the smaller sizes.
    for (std::size_t header = 0; header < header_sizes.size(); ++header) {
      const auto begin = std::min(header_sizes[header], bytes.size());
      const auto end = header + 1 < header_sizes.size()
                           ? std::min(header_sizes[header + 1], bytes.size())
                           : bytes.size();
      for (auto offset = begin; offset < end; ++offset) ++out.after_header[header][bytes[offset]];
    }
  }
  for (std::size_t header = header_sizes.size() - 1; header > 0; --header) {
    for (std::size_t value = 0; value < 256; ++value) {
      out.after_header[header - 1][value] += out.after_header[header][value];
    }
  }
  return out;
}

}  // namespace

double entropy_of(const byte_counts& counts) {
  const auto bytes = static_cast<double>(total(counts));
  double bits = 0;
  for (const auto seen : counts) {
    if (seen == 0) continue;
    const double ratio = static_cast<double>(seen) / bytes;
    bits -= ratio * std::log2(ratio);
  }
  return bits;
}

double corrected_entropy_of(const byte_counts& counts) {
  const auto bytes = total(counts);
  if (bytes == 0) return 0;
  const auto distinct = 256 - std::count(counts.begin(), counts.end(), 0U);
  const double correction =
      static_cast<double>(distinct - 1) / (2.0 * static_cast<double>(bytes) * std::log(2.0));
  return std::min(8.0, entropy_of(counts) + correction);
}

double distance_from_uniform(const byte_counts& counts) {
  const auto bytes = static_cast<double>(total(counts));
  if (bytes < 2) return 0;
  const double expected = bytes / 256.0;
  double chi_square = 0;
  for (const auto seen : counts) {
    const double difference = static_cast<double>(seen) - expected;
    chi_square += difference * difference / expected;
  }
  return (chi_square - 255.0) / std::sqrt(510.0 * (bytes - 1) / bytes);
}

double equal_pairs(const byte_counts& counts) {
  double pairs = 0;
  for (const auto seen : counts) {
    const auto count = static_cast<double>(seen);
    pairs += count * (count - 1) / 2;
  }
  return pairs;
}

namespace {

/// Classifies by what most single messages are. `nullopt` if they are neither text nor compressed.
std::optional<content_verdict> classify_messages(const content_counts& counts) {
  if (counts.text * 10 > counts.messages * 7) {
    if (total(counts.after_header[0]) < min_text_bytes) {
      return content_verdict{content_kind::unknown, {"printable, yet too little to tell"}};
    }
    return content_verdict{
        content_kind::text,
        {formatted("%zu of %zu messages are printable", counts.text, counts.messages)}};
  }
  if (counts.compressed * 2 > counts.messages) {
    return content_verdict{content_kind::compressed,
                           {formatted("%zu of %zu messages begin with a gzip or zlib header",
                                      counts.compressed, counts.messages)}};
  }
  return std::nullopt;
}

/// Classifies by the bytes after a header of some size. `nullopt` if they do not look random.
std::optional<content_verdict> classify_noise(const content_counts& counts) {
  for (std::size_t header = 0; header < header_sizes.size(); ++header) {
    const auto& payload_counts = counts.after_header[header];
    const auto bytes = total(payload_counts);
    if (bytes < min_uniform_bytes || bytes * 2 < total(counts.after_header[0])) break;
    const double distance = distance_from_uniform(payload_counts);
    const double bits = corrected_entropy_of(payload_counts);
    const auto payload_part = header_sizes[header] == 0
                                  ? std::string("the whole payload")
                                  : formatted("the payload from byte %zu on", header_sizes[header]);
    const auto figures = formatted(
        ": %.2f bits per byte, chi-square %.1f deviations from uniform, "
        "%llu bytes",
        bits, distance, static_cast<unsigned long long>(bytes));
    if (std::abs(distance) < max_uniform_distance) {
      return content_verdict{content_kind::encrypted,
                             {payload_part + " cannot be told from random bytes" + figures}};
    }
    if (bytes >= min_entropy_bytes && bits > compressed_entropy &&
        header + 1 == header_sizes.size()) {
      return content_verdict{content_kind::compressed,
                             {payload_part + " is nearly random" + figures}};
    }
  }
  return std::nullopt;
}

}  // namespace

content_verdict classify_content(const traffic_group& group, std::span<const std::uint32_t> sample,
                                 const std::stop_token& stop) {
  const auto counts = count_content(group, sample, stop);
  const auto& payload_counts = counts.after_header[0];
  const auto bytes = total(payload_counts);
  if (bytes == 0) return {content_kind::unknown, {"no payload"}};
  if (auto found = classify_messages(counts)) return *found;
  if (auto found = classify_noise(counts)) return *found;
  const auto bits = corrected_entropy_of(payload_counts);
  if (bytes >= min_entropy_bytes && bits > compressed_entropy) {
    return {content_kind::compressed, {formatted("%.2f bits per byte, yet not uniform", bits)}};
  }
  const double distance = distance_from_uniform(payload_counts);
  const bool repeats =
      distance >= max_uniform_distance && equal_pairs(payload_counts) >= min_equal_pairs;
  if (bytes < min_uniform_bytes && !repeats) {
    return {content_kind::unknown,
            {formatted("too little to tell: %llu bytes", static_cast<unsigned long long>(bytes))}};
  }
  return {
      content_kind::plain,
      {formatted("%.2f bits per byte, chi-square %.1f deviations from uniform", bits, distance)}};
}

}  // namespace troupe::statistics
