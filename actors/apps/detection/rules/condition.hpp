#pragma once

#include <map>

#include "actors/apps/detection/base/engine.hpp"
#include "actors/apps/detection/rules/condition_text.hpp"
#include "actors/apps/detection/rules/flow_bounds.hpp"
#include "actors/apps/detection/rules/operand_value.hpp"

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
  std::span<const std::string> decoded_requests = {};  // further forms in which a pattern is sought
  bool is_negated = false;
};

struct condition {
  std::function<truth(const rule_input&)> evaluate = {};
  bool reads_payload = false;
  outcome_bounds bounds = {};
};

/// A condition is valid, but probably not what its author meant.
struct condition_doubt {
  std::string text;
  std::size_t line = 0;  // as in `operand_value`
};

/// Reads conditions such as "sent_bytes > 1e6" or "source not in $office and is_tcp == 1", and limits
/// what all of them cost together. Its functions throw std::invalid_argument.
class condition_parser {
 public:
  void add_list(const std::string& name);
  void add_to_list(const std::string& name, const std::string& value, std::size_t line);
  [[nodiscard]] condition parse(std::string_view text);
  /// Returns the doubts since the last call; at most one for each comparison.
  [[nodiscard]] std::vector<condition_doubt> take_doubts();

 private:
  using list_entry = std::pair<std::string, std::size_t>;  // with its line

  [[nodiscard]] condition parse_parts(
      const std::vector<std::vector<std::string_view>>& alternatives);
  [[nodiscard]] condition parse_comparison(std::string_view text);
  [[nodiscard]] condition parse_test(const comparison& test);
  [[nodiscard]] condition parse_pattern(const comparison& test);
  [[nodiscard]] std::vector<operand_value> values_in(std::string_view text);
  void charge(std::string_view text);
  void doubt(const operand_value& value, std::string_view reason);

  std::map<std::string, std::vector<list_entry>, std::less<>> lists_;
  std::vector<condition_doubt> doubts_;
  std::size_t bytes_ = 0;
  std::size_t patterns_ = 0;
  std::size_t comparisons_ = 0;
};

[[nodiscard]] condition negated(condition part);
/// `decisive` is `no` for "all", and `yes` for "any".
[[nodiscard]] condition combined(std::vector<condition> parts, truth decisive);

}  // namespace troupe::detection
