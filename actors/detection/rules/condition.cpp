#include "actors/detection/rules/condition.hpp"

#include <re2/re2.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <set>
#include <stdexcept>

namespace troupe::detection {
namespace {

using operands = std::span<const std::string_view>;
using text_subject = std::array<std::string_view, 2> (*)(const flow_record&);

constexpr std::size_t max_condition_bytes = std::size_t{16} << 20U;
constexpr std::size_t max_rule_patterns = 1'000;
constexpr std::int64_t max_pattern_memory = std::int64_t{256} << 10U;

[[noreturn]] void reject_word(std::string_view word, std::string_view reason) {
  throw std::invalid_argument(concat({tables::quoted_cell(word), " ", reason}));
}

truth truth_of(bool holds) { return holds ? truth::yes : truth::no; }

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text = trimmed(text.substr(std::min(text.size(), part.size() + 1)));
  return trimmed(part);
}

std::string_view without_quotes(std::string_view text) {
  const bool is_quoted =
      text.size() > 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// Ranges that include their ends, and may overlap.
template <class Value>
class value_ranges {
 public:
  explicit value_ranges(std::vector<std::pair<Value, Value>> ranges) : ranges_(std::move(ranges)) {
    std::ranges::sort(ranges_);
    for (std::size_t index = 1; index < ranges_.size(); ++index)
      ranges_[index].second = std::max(ranges_[index].second, ranges_[index - 1].second);
  }

  [[nodiscard]] truth contains(const Value& value) const {
    const auto next = std::ranges::upper_bound(ranges_, value, {}, &std::pair<Value, Value>::first);
    return truth_of(next != ranges_.begin() && value <= std::prev(next)->second);
  }

 private:
  std::vector<std::pair<Value, Value>> ranges_;
};

condition address_condition(address flow_key::*side, operands values) {
  std::vector<std::pair<address, address>> ranges;
  for (const std::string_view value : values) {
    const auto range = network::parse(value);
    if (!range) reject_word(value, "is no address, range such as 10.0.0.0/8, or $list");
    auto& ends = ranges.emplace_back(range->base, range->base);
    for (unsigned bit = range->prefix_bits; bit < 128; ++bit) {
      ends.first.bytes[bit / 8] &= static_cast<std::uint8_t>(~(0x80U >> bit % 8));
      ends.second.bytes[bit / 8] |= static_cast<std::uint8_t>(0x80U >> bit % 8);
    }
  }
  return {[side, set = value_ranges(std::move(ranges))](const rule_input& input) {
    return input.has_addresses ? set.contains(input.flow.record.key.*side) : truth::unknown;
  }};
}

float operand_number(std::string_view text) {
  const auto number = parse_number<float>(trimmed(text));
  if (!number || !std::isfinite(*number)) reject_word(text, "is no number such as 0.5 or 1e6");
  return *number;
}

std::pair<float, float> operand_range(std::string_view operation, std::string_view text) {
  if (const std::size_t dots = text.find(".."); operation == "in" && dots != text.npos) {
    const std::pair ends{operand_number(text.substr(0, dots)),
                         operand_number(text.substr(dots + 2))};
    if (ends.first > ends.second) reject_word(text, "ends before it begins");
    return ends;
  }
  const float number = operand_number(text);
  if (operation == "<") return {-HUGE_VALF, std::nextafter(number, -HUGE_VALF)};
  if (operation == ">") return {std::nextafter(number, HUGE_VALF), HUGE_VALF};
  return {operation == "<=" ? -HUGE_VALF : number, operation == ">=" ? HUGE_VALF : number};
}

condition number_condition(std::string_view subject, std::string_view operation, operands values) {
  std::vector<std::pair<float, float>> ranges;
  for (const std::string_view value : values) ranges.push_back(operand_range(operation, value));
  const value_ranges set(std::move(ranges));
  if (const auto id = find_feature(subject)) {
    const float limit = tables::is_among(operation, "in ==") ? missing : operand_number(values[0]);
    return {[set, id = *id, limit](const rule_input& input) {
      const float value = input.flow.features[id];
      if (std::isnan(value)) return truth::unknown;
      if (input.details != nullptr)
        input.details->measurements.push_back({std::string(name_of(id)), value, limit});
      return set.contains(value);
    }};
  }
  const auto port = subject == "source_port" ? &flow_key::source_port : &flow_key::target_port;
  return {[set, port](const rule_input& input) {
    const flow_key& key = input.flow.record.key;
    const bool lacks_ports = key.transport == ip_icmp || key.transport == ip_icmp6 ||
                             (key.source_port == 0 && key.target_port == 0);
    return lacks_ports ? truth::unknown : set.contains(key.*port);
  }};
}

text_subject find_text_subject(std::string_view name) {
  using texts = std::array<std::string_view, 2>;
  using record = const flow_record&;
  if (name == "protocol") return [](record flow) { return texts{flow.protocol}; };
  if (name == "request") return [](record flow) { return texts{flow.sent.opening}; };
  if (name == "response") return [](record flow) { return texts{flow.received.opening}; };
  if (name == "payload")
    return [](record flow) { return texts{flow.sent.opening, flow.received.opening}; };
  if (name == "domain")
    return [](record flow) { return texts{flow.dns ? flow.dns->name : flow.server_name}; };
  return nullptr;
}

condition name_condition(text_subject subject, bool includes_subdomains, operands values) {
  std::set<std::string, std::less<>> names;
  for (const std::string_view value : values) {
    if (value.find_first_of("*[] ") != value.npos || value.starts_with('.') || value.ends_with('.'))
      reject_word(value, "is no name; separate names by commas, and use `matches` for a pattern");
    names.insert(tables::lower_case(value));
  }
  return {[=](const rule_input& input) {
    const std::string name = tables::lower_case(subject(input.flow.record)[0]);
    if (name.empty()) return truth::unknown;
    std::string_view rest = name;
    while (includes_subdomains && !rest.empty() && !names.contains(rest)) take_until(rest, '.');
    if (input.details != nullptr && input.details->text.empty())
      input.details->text = subject(input.flow.record)[0];
    return truth_of(names.contains(rest));
  }};
}

std::shared_ptr<const RE2> compiled_pattern(std::string_view operation, std::string_view operand,
                                            bool is_case_sensitive) {
  std::size_t offset = 0;
  const auto text = operation == "contains_hex" ? from_hex(operand, offset) : std::string(operand);
  if (!text) reject_word(operand, "is not bytes such as 4d 5a 90");
  RE2::Options options(RE2::Latin1);
  options.set_log_errors(false);
  options.set_dot_nl(true);
  options.set_case_sensitive(is_case_sensitive);
  options.set_literal(operation != "matches");
  options.set_max_mem(max_pattern_memory);
  auto pattern = std::make_shared<const RE2>(*text, options);
  if (!pattern->ok()) reject_word(operand, concat({"is no pattern: ", pattern->error()}));
  return pattern;
}

truth find_pattern(const RE2& pattern, operands texts, match_details* details) {
  truth found = truth::unknown;
  for (const std::string_view text : texts) {
    if (text.empty()) continue;
    found = truth::no;
    re2::StringPiece match;
    if (!pattern.Match(text, 0, text.size(), RE2::UNANCHORED, &match, details != nullptr ? 1 : 0))
      continue;
    if (details != nullptr) {
      details->offset = static_cast<std::size_t>(match.data() - text.data());
      details->text = text.substr(details->offset, match.size());
    }
    return truth::yes;
  }
  return found;
}

std::string_view operations_of(std::string_view subject) {
  using tables::is_among;
  if (is_among(subject, "source target")) return "== != in";
  if (is_among(subject, "protocol domain")) return "== != in contains matches";
  if (find_text_subject(subject) != nullptr) return "contains contains_hex matches";
  if (find_feature(subject) || is_among(subject, "source_port target_port"))
    return "< <= > >= == != in";
  reject_word(subject,
              "is neither a feature nor one of source, target, source_port, target_port, protocol, "
              "domain, payload, request and response; a condition looks like `sent_bytes > 1000`");
}

}  // namespace

void condition_parser::charge(std::string_view text) {
  bytes_ += text.size() + 8;
  if (bytes_ > max_condition_bytes)
    throw std::invalid_argument("with their lists written out, the rules have more than 16 MiB");
}

void condition_parser::add_to_list(const std::string& name, std::span<const std::string> values) {
  for (const std::string& value : values) charge(value);
  lists_[name].insert(lists_[name].end(), values.begin(), values.end());
}

std::vector<std::string_view> condition_parser::values_in(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  std::vector<std::string_view> values;
  while (!text.empty()) {
    const std::string_view value = without_quotes(take_until(text, ','));
    if (value.empty()) throw std::invalid_argument("a value is missing before a comma");
    if (!value.starts_with('$')) {
      values.push_back(value);
      continue;
    }
    const auto list = lists_.find(value.substr(1));
    if (list == lists_.end()) reject_word(value, "is not defined under `lists`");
    for (const std::string& item : list->second) charge(values.emplace_back(item));
  }
  return values;
}

condition condition_parser::parse(std::string_view text) {
  charge(text);
  text = trimmed(text);
  const std::string_view subject = take_until(text, ' ');
  const bool has_not = text.starts_with("not ");
  if (has_not) take_until(text, ' ');
  const std::string_view operation = take_until(text, ' ');
  if (!tables::is_among(operation, operations_of(subject)) || text.empty())
    reject_word(subject, concat({"needs a value behind one of: ", operations_of(subject)}));
  condition test = parse_test(subject, operation == "!=" ? "==" : operation, text);
  return has_not != (operation == "!=") ? negated(std::move(test)) : test;
}

condition condition_parser::parse_test(std::string_view subject, std::string_view operation,
                                       std::string_view operand) {
  const auto values = operation == "in" ? values_in(operand) : std::vector{without_quotes(operand)};
  if (subject == "source") return address_condition(&flow_key::source, values);
  if (subject == "target") return address_condition(&flow_key::target, values);
  const text_subject texts = find_text_subject(subject);
  if (texts == nullptr) return number_condition(subject, operation, values);
  if (operation == "==" && operand.starts_with('$')) reject_word(operand, "is a list; use `in`");
  if (tables::is_among(operation, "in =="))
    return name_condition(texts, subject == "domain" && operation == "in", values);
  if (++patterns_ > max_rule_patterns) reject_word(operand, "is over the limit of 1,000 patterns");
  const bool is_payload = !tables::is_among(subject, "protocol domain");
  const auto pattern = compiled_pattern(operation, values[0], is_payload);
  return {[=](const rule_input& input) {
            return find_pattern(*pattern, texts(input.flow.record), input.details);
          },
          is_payload};
}

condition negated(condition part) {
  return {[evaluate = std::move(part.evaluate)](const rule_input& input) {
            const truth value = evaluate(input);
            return value == truth::unknown ? value : truth_of(value == truth::no);
          },
          part.reads_payload};
}

condition combined(std::vector<condition> parts, truth decisive) {
  const bool reads_payload = std::ranges::any_of(parts, &condition::reads_payload);
  return {[parts = std::move(parts), decisive](const rule_input& input) {
            truth total = truth_of(decisive == truth::no);
            for (const condition& part : parts) {
              const truth value = part.evaluate(input);
              if (value == decisive) return value;
              if (value == truth::unknown) total = value;
            }
            return total;
          },
          reads_payload};
}

}  // namespace troupe::detection
