#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <memory_resource>
#include <string>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/format_fitting.hpp"
#include "actors/apps/discovery/pipeline/grammar/value_coverage.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/statistics/stream.hpp"
#include "actors/apps/discovery/pipeline/statistics/text_bytes.hpp"

namespace troupe::grammar {

namespace {

// The confidences in this file are chosen by hand. The limits for predictions were chosen on made-up
// device protocols.
constexpr std::size_t max_described_scopes = 512;
constexpr float likely = 0.5F;
constexpr float very_likely = 0.75F;

bool is_padded_text(const scope& value) {
  const auto end = std::ranges::find(value.bytes, 0);
  return std::all_of(value.bytes.begin(), end, is_text_byte) && are_zeros({end, value.bytes.end()});
}

/// Returns the different numbers in ascending order.
std::vector<std::uint64_t> distinct_numbers(std::vector<std::uint64_t> numbers) {
  // Most fields seldom change, so little is left to sort after the first step.
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  std::ranges::sort(numbers);
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  return numbers;
}

class field_classifier {
 public:
  field_classifier(scope_list values, const sample_list& samples, std::uint32_t width,
                   const meaning_prediction& predicted)
      : values_(std::move(values)), samples_(samples), width_(width), predicted_(predicted) {
    out_.size.bytes = width;
    if (width > 8 || values_.empty()) {
      distinct_ = distinct_contents(values_, max_described_scopes);
      return;
    }
    if (width > 1 && predicted.little_endian > likely) out_.order = byte_order::little;
    numbers_.reserve(values_.size());
    for (const auto& value : values_)
      numbers_.push_back(parser::read_number(value.bytes, out_.order));
    const auto sorted = distinct_numbers(numbers_);
    distinct_ = sorted.size();
    out_.minimum = sorted.front();
    out_.maximum = sorted.back();
  }

  field classify() && {
    if (values_.empty() || is_clock() || is_constant() || is_text() || is_ipv4() || is_ipv6() ||
        is_sequence() || is_real() || is_seen_once() || is_id() || is_flags() || is_enumeration())
      return std::move(out_);
    classify_as(width_ <= 8 ? field_kind::number : field_kind::opaque, 0.7, variety_text());
    if (width_ <= 8) set_notation();
    return std::move(out_);
  }

 private:
  [[nodiscard]] std::string variety_text() const {
    return concat(
        {std::to_string(distinct_), " values in ", std::to_string(values_.size()), " messages"});
  }

  bool classify_as(field_kind kind, double confidence, std::string evidence) {
    out_.kind = kind;
    out_.confidence = confidence;
    out_.evidence.push_back(std::move(evidence));
    return true;
  }

  void list_values() {
    value_coverage coverage;
    for (std::size_t i = 0; i < values_.size(); ++i) {
      const auto message = values_[i].sample_index;
      if (i > 0 && (distinct_ == 1 || (!numbers_.empty() && numbers_[i] == numbers_[i - 1]))) {
        coverage.add_last_value(samples_[message].flow, message);
      } else {
        coverage.add(as_text(values_[i].bytes), samples_[message].flow, message);
      }
    }
    out_.values = coverage.by_frequency();
    out_.unlisted = coverage.chance_of_new();
  }

  /// Sets sign and BCD where the values are much likelier with them.
  void set_notation() {
    if (is_bcd(values_)) {
      out_.number.written = number_format::digits::bcd;
    } else if (is_signed(values_, out_.order)) {
      out_.number.is_signed = true;
    } else {
      return;
    }
    out_.minimum = out_.maximum = std::nullopt;
    out_.meaning = quantity_range(out_, values_);
  }

  bool is_constant() {
    if (distinct_ != 1 || values_.size() < 2) return false;
    list_values();
    const auto count = static_cast<double>(values_.size());
    return classify_as(
        field_kind::constant, count / (count + 4),
        concat({"the same in ", ratio_text(values_.size(), values_.size()), " messages"}));
  }

  bool is_seen_once() {
    if (values_.size() > 1) return false;
    out_.minimum = out_.maximum = std::nullopt;
    return classify_as(field_kind::opaque, 0.2, "seen once, so nothing is known about it");
  }

  /// Short numbers are often printable, so they are text only if the network says so too.
  bool is_text() {
    if (width_ < 2 || (width_ <= 4 && predicted_.text < likely)) return false;
    const auto text = static_cast<std::size_t>(std::ranges::count_if(values_, is_padded_text));
    const bool has_words = std::ranges::any_of(
        values_, [&](const scope& value) { return value.bytes[std::min(width_ - 1, 2U)] != 0; });
    if (text * 20 < values_.size() * 19 || !has_words) return false;
    out_.order = byte_order::big;
    out_.minimum = out_.maximum = std::nullopt;
    return classify_as(field_kind::text, 0.8,
                       concat({"printable in ", ratio_text(text, values_.size()), " messages"}));
  }

  /// An address in half of the messages is enough: unused ones are zero, and not all forms are recognised.
  bool is_ipv6() {
    if (width_ != ipv6_bytes) return false;
    const auto addresses = static_cast<std::size_t>(std::ranges::count_if(
        values_, [](const scope& value) { return begins_with_ipv6(value.bytes); }));
    if (addresses * 2 < values_.size()) return false;
    if (distinct_ > 1) out_.meaning = concat({std::to_string(distinct_), " different addresses"});
    return classify_as(field_kind::ipv6, 0.9,
                       concat({"has the form of an IPv6 address in ",
                               ratio_text(addresses, values_.size()), " messages"}));
  }

  bool is_ipv4() {
    if (width_ != 4 || distinct_ < 2) return false;
    auto evidence = ipv4_evidence(values_, samples_, 0);
    if (!evidence) return false;
    out_.order = byte_order::big;
    out_.minimum = out_.maximum = std::nullopt;
    return classify_as(field_kind::ipv4, 0.7, std::move(*evidence));
  }

  bool is_clock() {
    const bool is_predicted = predicted_.timestamp > likely;
    const bool may_follow_capture =
        distinct_ >= 6 && predicted_.sequence < likely && predicted_.timestamp > 0.02F;
    if (!is_predicted && !may_follow_capture) return false;
    auto clock = read_clock(values_, samples_, out_.order);
    if (clock && (is_predicted || clock->follows_capture)) {
      out_.meaning = std::move(clock->meaning);
      return clock->follows_capture
                 ? classify_as(field_kind::timestamp, 0.95, "advances as the capture time does")
                 : classify_as(field_kind::timestamp, predicted_.timestamp,
                               "its values are plausible times");
    }
    if (!is_predicted || distinct_ < 3 || numbers_.empty()) return false;
    out_.meaning = "in an unknown unit";
    return classify_as(field_kind::timestamp, predicted_.timestamp / 2, "changes as clocks do");
  }

  bool is_real() {
    if ((width_ != 4 && width_ != 8) || predicted_.real < likely) return false;
    const auto is_moderate = [&](const scope& value) {
      const auto quantity = parser::read_quantity(value.bytes, field_kind::real, out_.order, {});
      return quantity && (*quantity == 0 || std::abs(std::log10(std::abs(*quantity))) < 10);
    };
    if (std::ranges::count_if(values_, is_moderate) * 10 < std::ssize(values_) * 9) return false;
    classify_as(field_kind::real, predicted_.real, "reads as IEEE 754 numbers of a moderate size");
    out_.minimum = out_.maximum = std::nullopt;
    out_.meaning = quantity_range(out_, values_);
    return true;
  }

  bool is_flags() {
    if (width_ > 4 || predicted_.flags < very_likely) return false;
    std::uint64_t varying = 0;
    for (const auto number : numbers_) varying |= number ^ numbers_.front();
    out_.meaning = concat({"the bits 0x", hex_number(varying, std::size_t{2} * width_), " change"});
    return classify_as(field_kind::flags, predicted_.flags, variety_text());
  }

  bool is_enumeration() {
    if (width_ > 4 || distinct_ > max_enumeration_values || distinct_ * distinct_ > values_.size())
      return false;
    // A measured value that has hardly moved has few values too, but they are neighbours.
    if (predicted_.enumeration < 0.15F && distinct_ > 2 &&
        *out_.maximum - *out_.minimum < 4 * distinct_)
      return false;
    if (drifts()) return false;
    list_values();
    return classify_as(field_kind::enumeration, 0.7, variety_text());
  }

  /// A slow reading stays at a value, and then goes on to the next higher or lower one of those seen. Codes
  /// follow each other in any order. Steps of a procedure go in order too, but they are small numbers.
  [[nodiscard]] bool drifts() const {
    constexpr std::uint64_t max_step_code = 15;
    const bool is_narrow = *out_.maximum - *out_.minimum <= *out_.minimum / 8;
    if (*out_.maximum <= max_step_code || distinct_ < (is_narrow ? 3 : 6)) return false;
    const auto sorted = distinct_numbers(numbers_);
    std::map<std::uint64_t, std::ptrdiff_t> rank_by_stream;
    std::size_t changes = 0;
    std::size_t small_changes = 0;
    for (std::size_t i = 0; i < numbers_.size(); ++i) {
      const auto& origin = samples_[values_[i].sample_index];
      const auto rank = std::ranges::lower_bound(sorted, numbers_[i]) - sorted.begin();
      auto& last = rank_by_stream.try_emplace(statistics::stream_of(origin.flow, origin.dir), rank)
                       .first->second;
      const auto step = std::abs(rank - std::exchange(last, rank));
      changes += step > 0 ? 1 : 0;
      small_changes += step == 1 ? 1 : 0;
    }
    return 2 * changes >= distinct_ && 3 * changes <= numbers_.size() &&
           5 * small_changes >= 4 * changes;
  }

  bool is_sequence() { return width_ <= 8 && (has_regular_step() || continues_recent_values()); }

  /// A sequence grows by the same step in most messages of a flow and direction.
  bool has_regular_step() {
    std::pmr::monotonic_buffer_resource memory;
    std::pmr::map<std::uint64_t, std::uint64_t> last_of_stream(&memory);
    std::pmr::map<std::uint64_t, std::size_t> steps(&memory);
    const auto mask = ~std::uint64_t{0} >> (64 - 8 * width_);
    const std::size_t min_tenths = predicted_.sequence > 0.1F ? 7 : 9;
    for (std::size_t i = 0, irregular = 0; i < values_.size(); ++i) {
      const auto& origin = samples_[values_[i].sample_index];
      const auto [entry, is_first] =
          last_of_stream.try_emplace(statistics::stream_of(origin.flow, origin.dir), numbers_[i]);
      const auto step = (numbers_[i] - std::exchange(entry->second, numbers_[i])) & mask;
      if (step > 0 && step <= 4096) {
        ++steps[step];
      } else if (!is_first && ++irregular * 10 > values_.size() * (10 - min_tenths)) {
        return false;
      }
    }
    const auto pairs = values_.size() - last_of_stream.size();
    for (const auto& [step, count] : steps) {
      if (pairs < 6 || count * 10 < pairs * min_tenths) continue;
      out_.step = static_cast<std::int64_t>(step);
      return classify_as(field_kind::sequence, 0.9,
                         concat({"grows by ", std::to_string(step), " in ",
                                 ratio_text(count, pairs), " steps of a flow"}));
    }
    return false;
  }

  /// If several types or devices take turns, a sequence only continues a recent value.
  bool continues_recent_values() {
    if (predicted_.sequence < likely) return false;
    const auto counting =
        static_cast<std::size_t>(std::ranges::count_if(values_, [&](const scope& value) {
          const auto low_byte = out_.order == byte_order::big ? value.end - 1 : value.begin;
          return increments(samples_, value.sample_index, low_byte, false) ||
                 increments(samples_, value.sample_index, low_byte, true);
        }));
    if (counting == 0 && predicted_.sequence < very_likely) return false;
    return classify_as(field_kind::sequence, predicted_.sequence,
                       concat({"is one more than in a recent message in ",
                               ratio_text(counting, values_.size()), " messages"}));
  }

  /// An id has many values, and the answer repeats it at the same offset. Or it has a few, and the
  /// network takes it for the number of a device or session.
  bool is_id() {
    if (width_ > 16) return false;
    std::size_t answers = 0;
    std::size_t echoes = 0;
    for (const auto& value : values_) {
      const auto request = samples_[value.sample_index].request;
      if (request == sample::no_request || samples_[request].bytes.size() < value.end) continue;
      ++answers;
      if (std::ranges::equal(samples_[request].bytes.subspan(value.begin, width_), value.bytes))
        ++echoes;
    }
    if (width_ >= 2 && distinct_ * 3 >= values_.size() && answers >= 4 && echoes * 5 >= answers * 2)
      return classify_as(field_kind::id, 0.8,
                         concat({"comes back in ", ratio_text(echoes, answers), " answers"}));
    if (predicted_.id < very_likely) return false;
    if (distinct_ <= max_enumeration_values) list_values();
    return classify_as(field_kind::id, predicted_.id, variety_text());
  }

  scope_list values_;
  const sample_list& samples_;
  std::uint32_t width_;
  meaning_prediction predicted_;
  std::size_t distinct_ = 0;
  std::vector<std::uint64_t> numbers_;  // by value; empty if the field has more than 8 bytes
  field out_;
};

}  // namespace

field describe_field(std::span<const scope> scopes, const sample_list& samples,
                     std::uint32_t offset, std::uint32_t width,
                     const meaning_prediction& predicted) {
  auto values = subsample_runs(scopes, max_described_scopes);
  for (auto& value : values) value = subscope(value, offset, width);
  return field_classifier(std::move(values), samples, width, predicted).classify();
}

field describe_field(std::span<const scope> scopes, const sample_list& samples,
                     std::uint32_t offset, std::uint32_t width, byte_order order) {
  return describe_field(scopes, samples, offset, width,
                        {.little_endian = indicator(order == byte_order::little),
                         .timestamp = 0.25F,
                         .sequence = 0.25F,
                         .enumeration = 0.25F});
}

void set_measuring(field& described, field_kind kind) {
  described.kind = kind;
  described.values.clear();
  described.step.reset();
  described.number = {};
  described.meaning.clear();
}

std::string quantity_range(const field& described, std::span<const scope> values) {
  std::vector<double> quantities;
  for (const auto& value : values) {
    const auto quantity =
        parser::read_quantity(value.bytes, described.kind, described.order, described.number);
    if (!quantity) return {};
    quantities.push_back(*quantity);
  }
  if (quantities.empty()) return {};
  const int digits = described.kind == field_kind::real ? 6 : 15;
  const auto [low, high] = std::ranges::minmax(quantities);
  return low == high ? short_number(low, digits)
                     : concat({short_number(low, digits), " to ", short_number(high, digits)});
}

field describe_rest(std::span<const scope> scopes) {
  std::size_t bytes = 0;
  std::size_t text = 0;
  for (const auto& scope : scopes) {
    bytes += scope.size();
    text += statistics::count_text_bytes(scope.bytes);
  }
  field out;
  out.size.kind = size_rule::method::rest;
  out.kind = bytes > 0 && text * 10 > bytes * 9 ? field_kind::text : field_kind::opaque;
  out.confidence = 0.3;
  out.evidence.emplace_back("what is left of the message");
  return out;
}

}  // namespace troupe::grammar
