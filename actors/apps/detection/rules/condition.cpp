#include "actors/apps/detection/rules/condition.hpp"

#include <re2/re2.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <bitset>
#include <cmath>
#include <set>
#include <utility>

namespace troupe::detection {
namespace {

using operands = std::span<const operand_value>;
using text_subject = std::array<std::string_view, 2> (*)(const flow_record&);

constexpr std::size_t max_condition_bytes = std::size_t{16} << 20U;
constexpr std::size_t max_comparisons = 20'000;
constexpr std::size_t max_rule_patterns = 1'000;
constexpr std::int64_t max_pattern_memory = std::int64_t{256} << 10U;

truth truth_of(bool holds) { return holds ? truth::yes : truth::no; }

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

condition address_condition(std::string_view subject, operands values) {
  std::vector<std::pair<address, address>> ranges;
  subject_values hosts;
  for (const operand_value& value : values) {
    const auto& [first, last] = ranges.emplace_back(address_range(value));
    hosts.emplace_back(subject_value_of(first), subject_value_of(last));
  }
  const auto side = subject == "source" ? &flow_key::source : &flow_key::target;
  const auto evaluate = [side, set = value_ranges(std::move(ranges))](const rule_input& input) {
    return input.has_addresses ? set.contains(input.flow.record.key.*side) : truth::unknown;
  };
  return {.evaluate = evaluate, .bounds = outcome_bounds::among(subject, std::move(hosts))};
}

condition number_test(std::string_view subject, const value_ranges<float>& set, float limit) {
  if (const auto id = find_feature(subject)) {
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

condition number_condition(std::string_view subject, std::string_view operation, operands values) {
  std::vector<std::pair<float, float>> ranges;
  for (const operand_value& value : values) ranges.push_back(operand_range(operation, value));
  const float limit = tables::is_among(operation, "in == !=") ? missing : operand_number(values[0]);
  condition test = number_test(subject, value_ranges(ranges), limit);
  test.bounds = outcome_bounds::among_numbers(subject, ranges);
  return test;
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

condition name_condition(std::string_view subject_name, bool includes_subdomains, operands values) {
  std::set<std::string, std::less<>> names;
  subject_values bounded;
  for (const operand_value& value : values) {
    const std::string_view text = value.text;
    if (text.find_first_of("*[] ") != text.npos || text.starts_with('.') || text.ends_with('.'))
      reject_word(value, "is no name; separate names by commas, and use `matches` for a pattern");
    const subject_value key = subject_value_of(*names.insert(tables::lower_case(text)).first);
    bounded.emplace_back(key, key);
  }
  const text_subject subject = find_text_subject(subject_name);
  condition test{[=](const rule_input& input) {
    const std::string name = tables::lower_case(subject(input.flow.record)[0]);
    if (name.empty()) return truth::unknown;
    std::string_view rest = name;
    while (includes_subdomains && !rest.empty() && !names.contains(rest)) take_until(rest, '.');
    if (input.details != nullptr && input.details->text.empty())
      input.details->text = subject(input.flow.record)[0];
    return truth_of(names.contains(rest));
  }};
  test.bounds = outcome_bounds::among(subject_name, std::move(bounded));
  if (includes_subdomains && !values.empty()) test.bounds.if_yes = {};
  return test;
}

condition transport_condition(const std::vector<std::uint8_t>& numbers) {
  constexpr std::uint8_t unnamed = 255;  // by a log
  std::bitset<256> set;
  subject_values bounded;
  for (const std::uint8_t number : numbers) {
    set.set(number);
    bounded.emplace_back(number, number);
  }
  const auto evaluate = [set](const rule_input& input) {
    const std::uint8_t number = input.flow.record.key.transport;
    return number == 0 || number == unnamed ? truth::unknown : truth_of(set.test(number));
  };
  return {.evaluate = evaluate, .bounds = outcome_bounds::among("transport", std::move(bounded))};
}

// A flow has two protocols, such as udp and dns. A log may also name a tunnel such as gre as its service.
condition protocol_condition(operands values) {
  std::vector<std::uint8_t> numbers;
  bool has_application = false;
  for (const operand_value& value : values) {
    const std::vector<std::uint8_t> named = transports_named(tables::lower_case(value.text));
    has_application = has_application || named.empty();
    numbers.insert(numbers.end(), named.begin(), named.end());
  }
  condition by_name = name_condition("protocol", false, values);
  if (numbers.empty()) return by_name;
  condition test = transport_condition(numbers);
  if (has_application) return combined({std::move(by_name), std::move(test)}, truth::yes);
  test.evaluate = [by_name = std::move(by_name.evaluate),
                   by_number = std::move(test.evaluate)](const rule_input& input) {
    return by_name(input) == truth::yes ? truth::yes : by_number(input);
  };
  return test;
}

std::shared_ptr<const RE2> compiled_pattern(std::string_view operation, std::string_view operand,
                                            bool is_case_sensitive) {
  std::size_t offset = 0;
  const auto text = operation == "contains_hex" ? from_hex(operand, offset) : std::string(operand);
  if (!text) reject_word({operand}, "is not bytes such as 4d 5a 90");
  RE2::Options options(RE2::Latin1);
  options.set_log_errors(false);
  options.set_dot_nl(true);
  options.set_case_sensitive(is_case_sensitive);
  options.set_literal(operation != "matches");
  options.set_max_mem(max_pattern_memory);
  auto pattern = std::make_shared<const RE2>(*text, options);
  if (!pattern->ok()) reject_word({operand}, concat({"is no pattern: ", pattern->error()}));
  return pattern;
}

truth find_pattern(const RE2& pattern, std::span<const std::string_view> texts,
                   match_details* details) {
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

truth find_decoded(const RE2& pattern, const rule_input& input) {
  for (const std::string_view request : input.decoded_requests) {
    if (find_pattern(pattern, {&request, 1}, input.details) != truth::yes) continue;
    if (input.details != nullptr) input.details->offset = 0;
    return truth::yes;
  }
  return truth::no;
}

void check_complete(const comparison& test) {
  const std::string_view operations = operations_of(test.subject);
  if (operations.empty())
    reject_word(
        {test.subject},
        "is neither a feature nor one of source, target, source_port, target_port, protocol, "
        "domain, payload, request and response; a condition looks like `sent_bytes > 1000`");
  if (!test.is_complete())
    reject_word({test.subject}, concat({"needs a value behind one of: ", operations}));
}

}  // namespace

void condition_parser::charge(std::string_view text) {
  bytes_ += text.size() + 8;
  if (bytes_ > max_condition_bytes)
    throw std::invalid_argument("with their lists written out, the rules have more than 16 MiB");
}

void condition_parser::add_list(const std::string& name) { lists_.try_emplace(name); }

void condition_parser::add_to_list(const std::string& name, const std::string& value,
                                   std::size_t line) {
  charge(value);
  lists_[name].emplace_back(value, line);
}

void condition_parser::doubt(const operand_value& value, std::string_view reason) {
  doubts_.push_back({concat({tables::quoted_cell(value.text), " ", reason}), value.line});
}

std::vector<condition_doubt> condition_parser::take_doubts() { return std::exchange(doubts_, {}); }

std::vector<operand_value> condition_parser::values_in(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  std::vector<operand_value> values;
  while (!text.empty()) {
    const std::string_view value = without_quotes(take_until(text, ','));
    if (value.empty()) throw std::invalid_argument("a value is missing before a comma");
    if (!value.starts_with('$')) {
      values.push_back({value});
      continue;
    }
    const auto list = lists_.find(value.substr(1));
    if (list == lists_.end()) reject_word({value}, "is not defined under `lists`");
    for (const auto& [item, line] : list->second) {
      charge(item);
      values.push_back({item, line});
    }
  }
  return values;
}

condition condition_parser::parse(std::string_view text) {
  charge(text);
  text = trimmed(text);
  const auto alternatives = split_condition(text);
  if (alternatives.size() == 1 && alternatives.front().size() == 1) return parse_comparison(text);
  // The whole may also be one text to search for, as in `request contains a and duration > 5`.
  const comparison whole(text);
  const bool may_be_one_text = tables::is_among(whole.operation, "contains matches");
  condition parts;
  try {
    parts = parse_parts(alternatives);
  } catch (const bad_operand& defect) {
    if (!may_be_one_text) throw;
    const std::size_t earlier = doubts_.size();
    condition test = parse_comparison(text);
    doubts_.resize(earlier);
    doubts_.push_back(
        {concat({defect.what(), ", so the whole value is taken for one text"}), defect.line});
    return test;
  }
  if (whole.operation != "contains" || whole.has_not ||
      tables::is_among(whole.subject, "protocol domain"))
    return parts;
  return combined({std::move(parts), parse_pattern(whole)}, truth::yes);
}

condition condition_parser::parse_parts(
    const std::vector<std::vector<std::string_view>>& alternatives) {
  std::vector<condition> any;
  for (const std::vector<std::string_view>& texts : alternatives) {
    std::vector<condition> all;
    all.reserve(texts.size());
    for (const std::string_view text : texts) all.push_back(parse_comparison(text));
    any.push_back(combined(std::move(all), truth::no));
  }
  return combined(std::move(any), truth::yes);
}

condition condition_parser::parse_comparison(std::string_view text) {
  if (++comparisons_ > max_comparisons)
    throw std::invalid_argument("rules have at most 20,000 conditions");
  const comparison words(text);
  check_complete(words);
  condition test = parse_test(words);
  if (words.has_not != (words.operation == "!=")) test = negated(std::move(test));
  if (test.bounds.if_yes.is_impossible)
    doubt({trimmed(text)}, concat({"never holds: no ", words.subject, " is like that"}));
  return test;
}

condition condition_parser::parse_test(const comparison& test) {
  if (!tables::is_among(test.operation, "< <= > >= == != in")) {
    condition search = parse_pattern(test);
    if (test.operand.starts_with('$') && lists_.contains(test.operand.substr(1))) {
      doubt({test.operand}, "is taken for a text; only `in` takes a list");
    } else if (const auto reason = doubt_about_text(test)) {
      doubt({test.operand}, *reason);
    }
    return search;
  }
  const bool is_list = test.operation == "in";
  const auto values = is_list ? values_in(test.operand)
                              : std::vector<operand_value>{{without_quotes(test.operand)}};
  if (tables::is_among(test.subject, "source target"))
    return address_condition(test.subject, values);
  if (find_text_subject(test.subject) == nullptr)
    return number_condition(test.subject, test.operation, values);
  if (!is_list && test.operand.starts_with('$')) reject_word({test.operand}, "is a list; use `in`");
  for (const operand_value& value : values) {
    const auto reason = doubt_about_name(test.subject, tables::lower_case(value.text));
    if (!reason) continue;
    doubt(value, *reason);
    break;
  }
  return test.subject == "protocol" ? protocol_condition(values)
                                    : name_condition(test.subject, is_list, values);
}

condition condition_parser::parse_pattern(const comparison& test) {
  if (++patterns_ > max_rule_patterns)
    reject_word({test.operand}, "is over the limit of 1,000 patterns");
  const bool is_payload = !tables::is_among(test.subject, "protocol domain");
  const auto pattern = compiled_pattern(test.operation, without_quotes(test.operand), is_payload);
  const text_subject texts = find_text_subject(test.subject);
  const bool reads_request = is_payload && test.subject != "response";
  const auto evaluate = [=](const rule_input& input) {
    const truth found = find_pattern(*pattern, texts(input.flow.record), input.details);
    // An exception is not decoded, so that decoding never takes a match away.
    if (found != truth::no || !reads_request || input.is_negated) return found;
    return find_decoded(*pattern, input);
  };
  return {evaluate, is_payload};
}

condition negated(condition part) {
  return {[evaluate = std::move(part.evaluate)](rule_input input) {
            input.is_negated = !input.is_negated;
            const truth value = evaluate(input);
            return value == truth::unknown ? value : truth_of(value == truth::no);
          },
          part.reads_payload,
          {std::move(part.bounds.if_no), std::move(part.bounds.if_yes)}};
}

condition combined(std::vector<condition> parts, truth decisive) {
  const bool reads_payload = std::ranges::any_of(parts, &condition::reads_payload);
  std::vector<flow_bounds> if_yes;
  std::vector<flow_bounds> if_no;
  for (condition& part : parts) {
    if_yes.push_back(std::move(part.bounds.if_yes));
    if_no.push_back(std::move(part.bounds.if_no));
  }
  outcome_bounds bounds =
      decisive == truth::no
          ? outcome_bounds{flow_bounds::all_of(if_yes), flow_bounds::any_of(if_no)}
          : outcome_bounds{flow_bounds::any_of(if_yes), flow_bounds::all_of(if_no)};
  return {[parts = std::move(parts), decisive](const rule_input& input) {
            truth total = truth_of(decisive == truth::no);
            for (const condition& part : parts) {
              const truth value = part.evaluate(input);
              if (value == decisive) return value;
              if (value == truth::unknown) total = value;
            }
            return total;
          },
          reads_payload, std::move(bounds)};
}

}  // namespace troupe::detection
