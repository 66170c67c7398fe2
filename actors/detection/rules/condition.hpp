#pragma once

#include <map>

#include "actors/detection/base/engine.hpp"

namespace troupe::detection {

/// A condition is `unknown` if its input is missing, and so is its negation.
enum class truth : std::uint8_t { no, unknown, yes };

/// What the conditions of a rule have seen.
struct match_details {
  std::vector<measurement> measurements = {};
  std::string_view text = {};  // that a pattern has matched
  std::size_t offset = 0;      // of `text`
};

struct rule_input {
  const measured_flow& flow;
  bool has_addresses = true;
  match_details* details = nullptr;
};

struct condition {
  std::function<truth(const rule_input&)> evaluate = {};
  bool reads_payload = false;
};

using named_lists = std::map<std::string, std::vector<std::string>, std::less<>>;

/// Reads conditions such as "sent_bytes > 1e6" or "source not in $office", and limits what all of
/// them cost together. Its functions throw std::invalid_argument.
class condition_parser {
 public:
  void add_to_list(const std::string& name, std::span<const std::string> values);
  [[nodiscard]] condition parse(std::string_view text);

 private:
  [[nodiscard]] condition parse_test(std::string_view subject, std::string_view operation,
                                     std::string_view operand);
  [[nodiscard]] std::vector<std::string_view> values_in(std::string_view text);
  void charge(std::string_view text);

  named_lists lists_;
  std::size_t bytes_ = 0;
  std::size_t patterns_ = 0;
};

[[nodiscard]] condition negated(condition part);
/// `decisive` is `no` for "all", and `yes` for "any".
[[nodiscard]] condition combined(std::vector<condition> parts, truth decisive);

}  // namespace troupe::detection
