#include "actors/apps/discovery/pipeline/grammar/text_shape.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/statistics/text_bytes.hpp"

namespace troupe::grammar {

namespace {

// The limits for text (nine of ten bytes) and for lines with many delimiters (one for three words)
// come from the prototype study on the 29 labelled protocols (docs/design/format-inference.md). The others
// in this file are chosen by hand; no measurement is recorded.

using style = text_lines::style;

struct line_counts {
  std::size_t lines = 0;
  std::size_t dense = 0;   // lines with at least one delimiter for three words
  std::size_t single = 0;  // lines of at most one word
  std::size_t named = 0;   // lines of the form `name: value`
};

/// Returns whether the line has the form `name: value`. The name begins with a letter, and its
/// colon is not part of a time, an address or a URL.
bool has_name(std::string_view line) {
  const auto end = line.find(':');
  if (end == std::string_view::npos || end == 0) return false;
  const auto first = static_cast<unsigned char>(line.front() | 0x20);
  const auto is_of_name = [](char character) {
    return character > ' ' &&
           std::string_view(";,=<>@{}\"()[]").find(character) == std::string_view::npos;
  };
  const auto after_colon = line.substr(end + 1, 1);
  return first >= 'a' && first <= 'z' && after_colon != "/" && after_colon != ":" &&
         std::all_of(line.begin(), line.begin() + static_cast<std::ptrdiff_t>(end), is_of_name);
}

void count_line(std::string_view line, line_counts& counts) {
  constexpr std::string_view delimiters = ";,=<>@{}()[]";
  std::size_t found = 0;
  std::size_t words = 0;
  bool inside = false;
  for (const char character : line) {
    found += delimiters.find(character) != std::string_view::npos ? 1U : 0U;
    const bool blank =
        character == ' ' || character == '\t' || character == '\r' || character == '\n';
    words += !blank && !inside ? 1U : 0U;
    inside = !blank;
  }
  if (words == 0) return;
  ++counts.lines;
  if (found > 0 && found * 3 >= words) ++counts.dense;
  if (words <= 1) ++counts.single;
  if (has_name(line)) ++counts.named;
}

style style_of(const line_counts& counts) {
  if (counts.named * 2 > counts.lines) return style::named;
  if (counts.dense * 2 > counts.lines) return style::delimited;
  if (counts.single * 2 > counts.lines) return style::whole;
  return style::words;
}

constexpr std::size_t max_frame_bytes = 16;  // bytes

/// Returns the token at the start of a text with its brackets, or an empty view if there is none.
std::string_view frame_of(std::string_view text) {
  constexpr std::string_view opening = "<[({";
  constexpr std::string_view closing = ">])}";
  const auto bracket = text.empty() ? std::string_view::npos : opening.find(text.front());
  if (bracket == std::string_view::npos) return {};
  const auto end = text.substr(0, max_frame_bytes).find(closing[bracket]);
  return end == std::string_view::npos || end < 2 ? std::string_view{} : text.substr(0, end + 1);
}

/// Returns the delimiters behind the first word.
std::string_view first_delimiters(std::string_view text) {
  const std::string delimiters = text_lines{}.separators;
  const auto begin = std::min(text.find_first_of(delimiters), text.size());
  const auto end = std::min(text.find_first_not_of(delimiters, begin), text.size());
  return text.substr(begin, end - begin);
}

}  // namespace

double text_ratio(const sample_list& samples) {
  if (samples.empty()) return 0;
  const auto text = std::count_if(samples.begin(), samples.end(), [](const sample& sample) {
    return statistics::is_text(sample.bytes);
  });
  return static_cast<double>(text) / static_cast<double>(samples.size());
}

std::optional<framed_text> find_bracketed_token(std::span<const scope> scopes) {
  constexpr std::size_t min_framed = 4;
  std::map<std::string_view, double> delimiter_counts;
  std::map<char, std::size_t> closings;
  framed_text out;
  std::size_t framed = 0;
  for (const auto& scope : scopes) {
    const auto text = as_text(scope.bytes);
    const auto frame = frame_of(text);
    if (frame.empty()) continue;
    ++framed;
    ++closings[frame.back()];
    out.closing = static_cast<std::uint8_t>(frame.back());
    out.max_token_bytes = std::max(out.max_token_bytes, static_cast<std::uint32_t>(frame.size()));
    ++delimiter_counts[first_delimiters(text.substr(frame.size()))];
  }
  if (framed < min_framed || framed * 20 < scopes.size() * 19 || closings.size() != 1) return {};
  const auto count = static_cast<double>(framed);
  double pairs = 0;
  for (const auto& [delimiters, seen] : delimiter_counts) pairs += seen * (seen - 1);
  if (pairs > 0.4 * count * (count - 1)) return {};
  return out;
}

body describe_framed(const framed_text& frame, std::span<const scope> scopes) {
  field token;
  token.kind = field_kind::text;
  token.size.kind = size_rule::method::until;
  token.size.delimiter = std::string(1, static_cast<char>(frame.closing));
  token.confidence = 0.8;
  token.evidence.push_back("a token in brackets begins every message");
  auto prose = describe_rest(scopes);
  prose.evidence = {"prose: its delimiters differ from message to message"};
  return {{std::move(token)}, {std::move(prose)}};
}

text_lines shape_of_text(std::span<const scope> scopes) {
  line_counts first_lines;
  line_counts other_lines;
  for (const auto& scope : scopes) {
    auto text = as_text(scope.bytes);
    for (bool is_first = true; !text.empty(); is_first = false) {
      const auto end = std::min(text.find('\n'), text.size() - 1) + 1;
      count_line(text.substr(0, end), is_first ? first_lines : other_lines);
      text.remove_prefix(end);
    }
  }
  text_lines out;
  out.first_line = style_of(first_lines);
  out.other_lines = other_lines.lines == 0 ? out.first_line : style_of(other_lines);
  // If few messages have further lines behind a line of words, these are prose that belongs to it.
  const bool rare = other_lines.lines * 2 < scopes.size();
  if (out.first_line == style::words && rare) out.other_lines = style::rest;
  out.confidence = 0.5;
  out.evidence.push_back(
      std::to_string(first_lines.dense) + " of " + std::to_string(first_lines.lines) +
      " first lines and " + std::to_string(other_lines.dense) + " of " +
      std::to_string(other_lines.lines) + " further lines are dense in delimiters");
  if (out.first_line == style::named || out.other_lines == style::named) {
    out.evidence.push_back(std::to_string(first_lines.named) + " of " +
                           std::to_string(first_lines.lines) + " first lines and " +
                           std::to_string(other_lines.named) + " of " +
                           std::to_string(other_lines.lines) + " further lines are `name: value`");
  }
  return out;
}

}  // namespace troupe::grammar
