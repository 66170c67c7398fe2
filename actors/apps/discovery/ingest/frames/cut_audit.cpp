#include "actors/apps/discovery/ingest/frames/cut_audit.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {
namespace {

// A frame is in doubt if it is wrong with this probability.
constexpr double min_doubt = 0.001;
// The bits of what cannot be. It is finite, so that differences are defined.
constexpr double impossible = -1e9;

double count_of(std::size_t count) { return static_cast<double>(count); }

// Adds two weights that are given in bits.
double add_weights(double a, double b) {
  const auto [low, high] = std::minmax(a, b);
  return high - low > 40 ? high : high + std::log2(1 + std::exp2(low - high));
}

// How often values were seen. The more of them were seen only once, the less a new one surprises.
class value_counts {
 public:
  void add(std::size_t value) {
    const double count = ++counts_[value];
    if (count <= 2) novelty_ += count == 1 ? 1 : -1;
    ++total_;
  }

  // With `is_counted`, the value is one of those that were added, and does not speak for itself.
  [[nodiscard]] double probability(std::size_t value, double by_chance, bool is_counted) const {
    const auto entry = counts_.find(value);
    const double own = is_counted && entry != counts_.end() ? 1 : 0;
    const double count = entry == counts_.end() ? 0 : entry->second - own;
    const double novelty = novelty_ - (count == 0 ? own : 0);
    return (count + novelty * by_chance) / (total_ - own + novelty);
  }

 private:
  std::map<std::size_t, double> counts_;
  double total_ = 0;
  double novelty_ = 0.5;
};

// Says by how many bits a range is likelier as a frame than as noise.
class frame_model {
 public:
  explicit frame_model(const trial& cut)
      : cut_(cut),
        check_(*cut.rule.checksum, cut.rule.escape),
        mean_size_(ratio_of(cut.frame_bytes, cut.frames.size())) {
    for (const std::string_view frame : cut.frames) {
      sizes_.add(plain_size(frame));
      const std::string first = head(frame);
      for (std::size_t i = 0; i < first.size(); ++i)
        next_bytes_[first.substr(0, i)].add(static_cast<std::uint8_t>(first[i]));
    }
  }

  [[nodiscard]] const frame_check& check() const { return check_; }

  // `own_size` is that of the frame of the cut that begins at the same byte, or 0.
  [[nodiscard]] double bits(std::string_view frame, std::size_t own_size) const {
    const framing& rule = cut_.rule;
    const std::size_t size = plain_size(frame);
    const double any_size = std::exp(-std::min(count_of(size) / mean_size_, 8.0)) / mean_size_;
    const std::size_t fixed_bytes = rule.end.size() + (rule.length ? rule.length->width : 0);
    return std::log2(sizes_.probability(size, any_size, frame.size() == own_size)) +
           8 * count_of(fixed_bytes) + head_bits(head(frame), own_size > 0) + checksum_bits(frame);
  }

 private:
  [[nodiscard]] std::size_t plain_size(std::string_view frame) const {
    const escaping escape = cut_.rule.escape;
    return escape == escaping::none ? frame.size() : unescaped(frame, escape).size();
  }

  // Returns the mark and the bytes behind it, which often are the type. The length counts as the size.
  [[nodiscard]] std::string head(std::string_view frame) const {
    const std::optional<length_field>& length = cut_.rule.length;
    const std::size_t size = std::max<std::size_t>(mark_bytes(cut_.rule), 1) + 2;
    std::string first(frame.substr(0, size + (length ? length->width : 0)));
    if (length && length->offset < first.size()) first.erase(length->offset, length->width);
    return first.substr(0, size);
  }

  [[nodiscard]] double head_bits(std::string_view first, bool is_counted) const {
    double bits = 0;
    for (std::size_t i = 0; i < first.size(); ++i) {
      const auto counts = next_bytes_.find(first.substr(0, i));
      if (counts == next_bytes_.end()) break;
      const auto byte = static_cast<std::uint8_t>(first[i]);
      bits += std::log2(256 * counts->second.probability(byte, 1.0 / 256, is_counted));
    }
    return bits;
  }

  // A wrong one is as likely as the other frames show.
  [[nodiscard]] double checksum_bits(std::string_view frame) const {
    if (check_.holds(frame)) return count_of(check_.bits());
    return std::log2((count_of(cut_.damaged) - 0.9) / count_of(cut_.frames.size()));
  }

  const trial& cut_;
  frame_check check_;
  double mean_size_;
  value_counts sizes_;
  std::map<std::string, value_counts, std::less<>> next_bytes_;  // by the bytes before them
};

struct frame_range {
  std::size_t begin = 0;
  std::size_t end = 0;
  bool is_in_cut = false;
  double bits = 0;
};

// Returns the sizes with which a frame at the beginning of `bytes` has a right length, end and checksum.
std::vector<std::size_t> accepted_sizes(std::string_view bytes, const framing& rule,
                                        const frame_check& check) {
  constexpr std::size_t max_ends = 8;
  std::vector<std::size_t> sizes;
  if (rule.length || rule.size > 0) {
    sizes.push_back(rule.length ? stated_size(*rule.length, bytes).value_or(0) : rule.size);
  } else if (rule.end.empty()) {
    return check.all_ends(bytes);
  } else {
    for (auto end = bytes.find(rule.end, 1); end != bytes.npos && sizes.size() < max_ends;
         end = bytes.find(rule.end, end + 1))
      sizes.push_back(end + rule.end.size());
  }
  std::erase_if(sizes, [&](std::size_t size) {
    const std::string_view frame = bytes.substr(0, size);
    return size > bytes.size() || !frame.ends_with(rule.end) || !check.holds(frame);
  });
  return sizes;
}

// Returns the frames of the cut that lie in this stream and their rivals, in the order of their beginnings.
std::vector<frame_range> accepted_ranges(std::string_view bytes, const trial& cut,
                                         const frame_model& model) {
  const framing& rule = cut.rule;
  std::map<const char*, std::size_t, std::less<>> own_sizes;
  std::size_t max_size = 0;
  for (const std::string_view frame : cut.frames) {
    own_sizes.emplace(frame.data(), frame.size());
    max_size = std::max(max_size, frame.size());
  }
  std::vector<frame_range> ranges;
  for (std::size_t begin = 0; begin < bytes.size(); ++begin) {
    const auto own = own_sizes.find(&bytes[begin]);
    const std::size_t own_size = own == own_sizes.end() ? 0 : own->second;
    const auto add = [&](std::size_t size) {
      ranges.push_back({.begin = begin,
                        .end = begin + size,
                        .is_in_cut = size == own_size,
                        .bits = model.bits(bytes.substr(begin, size), own_size)});
    };
    if (own_size > 0) add(own_size);
    // Several marks may only be the frequent types, and the end of a long one may be a frequent type too.
    if (rule.starts.size() == 1 && bytes[begin] != rule.starts[0][0]) continue;
    const std::string_view rest = bytes.substr(begin, std::min(2 * max_size, max_uncertain_bytes));
    for (const std::size_t size : accepted_sizes(rest, rule, model.check()))
      if (size != own_size) add(size);
  }
  return ranges;
}

// What noise costs in bits, by how often the cut has some and how long it is.
struct noise_model {
  explicit noise_model(const trial& cut) {
    const double mean_size = std::max(16.0, ratio_of(cut.skipped_bytes, cut.gaps + 2));
    edge_bits = -std::log2(mean_size);
    gap_bits = edge_bits + std::log2((count_of(cut.gaps) + 0.5) / count_of(cut.frames.size()));
    byte_bits = std::log2(1 - 1 / mean_size);
  }

  double edge_bits = 0;  // for bytes before the first frame or behind the last
  double gap_bits = 0;
  double byte_bits = 0;
};

// Returns for each offset the weight of all cuts of the bytes before it.
std::vector<double> weights_before(std::span<const frame_range> ranges, std::size_t size,
                                   const noise_model& noise) {
  std::vector<double> weights(size + 1, impossible);
  weights[0] = 0;
  double in_noise = noise.edge_bits;
  auto range = ranges.begin();
  for (std::size_t offset = 0; offset <= size; ++offset) {
    const double after_frame = weights[offset];
    if (offset > 0) weights[offset] = add_weights(after_frame, in_noise);
    in_noise = add_weights(in_noise, after_frame + noise.gap_bits) + noise.byte_bits;
    for (; range != ranges.end() && range->begin == offset; ++range)
      weights[range->end] = add_weights(weights[range->end], weights[offset] + range->bits);
  }
  return weights;
}

// Returns the probability of each range that it is a frame.
std::vector<double> probabilities(std::span<const frame_range> ranges, std::size_t size,
                                  const noise_model& noise) {
  std::vector<frame_range> mirrored(ranges.begin(), ranges.end());
  for (frame_range& range : mirrored)
    std::tie(range.begin, range.end) = std::pair(size - range.end, size - range.begin);
  std::ranges::sort(mirrored, {}, &frame_range::begin);
  const std::vector<double> before = weights_before(ranges, size, noise);
  const std::vector<double> behind = weights_before(mirrored, size, noise);
  // Each cut has one last frame, and only the edge behind it.
  double total = impossible;
  for (const frame_range& range : ranges) {
    const double rest = range.end == size ? 0
                                          : add_weights(noise.edge_bits, noise.gap_bits) +
                                                noise.byte_bits * count_of(size - range.end);
    total = add_weights(total, before[range.begin] + range.bits + rest);
  }
  std::vector<double> result;
  for (const frame_range& range : ranges)
    result.push_back(
        std::exp2(before[range.begin] + range.bits + behind[size - range.end] - total));
  return result;
}

}  // namespace

bool is_auditable(const framing& rule) {
  return rule.checksum && !rule.lines && !rule.whole_lines && rule.pause.count() == 0;
}

cut_audit audit(const trial& cut, const trial_input& input) {
  const frame_model model(cut);
  cut_audit found;
  for (const stream_sample& stream : input.streams) {
    const std::vector<frame_range> ranges = accepted_ranges(stream.bytes, cut, model);
    const std::vector<double> chances =
        probabilities(ranges, stream.bytes.size(), noise_model(cut));
    // A rival in the place of a doubtful frame is the same doubt.
    for (std::size_t i = 0, covered = 0; i < ranges.size(); ++i) {
      if ((ranges[i].is_in_cut ? 1 - chances[i] : chances[i]) < min_doubt) continue;
      if (found.doubtful_frames == 0) found.first_offset = ranges[i].begin;
      if (ranges[i].begin >= covered) ++found.doubtful_frames;
      covered = std::max(covered, ranges[i].end);
    }
  }
  return found;
}

double chance_cuts(const trial& cut) {
  const framing& rule = cut.rule;
  if (!is_auditable(rule) || rule.length || rule.size > 0 || rule.escape != escaping::none)
    return 0;
  const std::span marks = rule.end.empty() ? std::span(rule.starts) : std::span(&rule.end, 1);
  std::size_t tries = marks.empty() ? cut.frame_bytes : 0;
  for (const std::string& mark : marks)
    for (const std::string_view frame : cut.frames)
      tries += frame.find(mark, 1) < frame.size() - rule.end.size() ? 1U : 0U;
  return count_of(tries) / std::exp2(count_of(frame_check(*rule.checksum, rule.escape).bits()));
}

}  // namespace troupe::frames
