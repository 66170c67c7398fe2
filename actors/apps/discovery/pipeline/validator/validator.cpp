#include "actors/apps/discovery/pipeline/validator/validator.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <memory>
#include <numeric>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/validator/common_rules.hpp"
#include "actors/apps/discovery/pipeline/validator/end_rules.hpp"
#include "actors/apps/discovery/pipeline/validator/flow_rules.hpp"
#include "actors/apps/discovery/pipeline/validator/layout_rules.hpp"
#include "actors/apps/discovery/pipeline/validator/relation_rules.hpp"
#include "actors/apps/discovery/pipeline/validator/start_profile.hpp"
#include "actors/apps/discovery/pipeline/validator/value_rules.hpp"

namespace troupe::validator {

namespace {

constexpr std::size_t violations_kept = 64;

/// If a new message type is more probable than this, an unknown type is no violation.
constexpr double max_chance_of_new_type = 0.01;

/// Returns whether a message begins like text: at most 30 % of the first 64 bytes are not ASCII
/// text. (Of random bytes 62 % are not, and commands begin in ASCII even if text in another
/// language follows.)
bool begins_as_text(std::span<const std::uint8_t> bytes) {
  constexpr std::size_t head_bytes = 64;
  constexpr std::size_t max_odd_percent = 30;
  const auto head = bytes.first(std::min(bytes.size(), head_bytes));
  const auto odd = std::count_if(head.begin(), head.end(),
                                 [](std::uint8_t byte) { return !is_text_byte(byte); });
  return static_cast<std::size_t>(odd) * 100 <= head.size() * max_odd_percent;
}

/// Validates the messages of one group, one after the other.
class group_validator {
 public:
  group_validator(const format& message_format, validation_level level)
      : parser_(parser::message_parser::borrowing(message_format)),
        level_(level),
        values_(message_format),
        ends_(message_format),
        layouts_(message_format),
        states_(message_format) {
    out_.level = level;
    if (!parser_.format_error()) common_.emplace(message_format);
    if (common_ && level >= validation_level::strict) starts_.emplace(message_format);
    std::vector<std::uint64_t> seen;
    for (const auto& type : message_format.types) seen.push_back(type.seen);
    // A few dozen messages may well lack a type, even if each of theirs occurs twice.
    types_are_known_ = chance_of_new(seen) <= max_chance_of_new_type &&
                       end_rules::is_certain(0, std::reduce(seen.begin(), seen.end()));
  }

  void check_message(std::uint32_t number, const troupe::message& message,
                     std::span<const std::uint8_t> payload, std::span<const violation> added) {
    number_ = number;
    message_violations_ = 0;
    parser_.parse_into(tree_, payload, message.dir);
    const auto bytes = tree_.bytes;
    const bool fits = !tree_.error && (tree_.type.known || types_are_known_);
    if (tree_.error && (parser_.format_error() || is_settled()))
      report(validation_level::basic, tree_.error->offset, tree_.error->path, tree_.error->reason);
    if (!parser_.format_error()) {
      check_start(message, bytes, fits);
      if (fits || message_violations_ > 0) {
        check_typed(message, bytes);
      } else if (level_ >= validation_level::strict) {
        report_end(ends_.rejection_reason(bytes), bytes);
      }
      if (starts_ && message_violations_ == 0)
        if (auto reason = starts_->rejection_reason(tree_.type, bytes); !reason.empty())
          report(validation_level::strict, 0, {}, std::move(reason));
    }
    for (const violation& each : added)
      report(validation_level::enterprise, each.offset, each.path, each.reason);
    if (!parser_.format_error() && !fits && message_violations_ == 0) ++out_.unfamiliar;
    ++out_.messages;
    if (message_violations_ == 0) ++out_.valid;
  }

  std::vector<violation> take_violations() { return std::exchange(out_.violations, {}); }

  validation take_result(bool cut_short) {
    out_.cut_short = cut_short;
    return std::move(out_);
  }

 private:
  /// Returns whether the message must fit the layout of its type. For an unknown type, this is so
  /// if no new types are expected, or if messages are expected to be a BER tree.
  [[nodiscard]] bool is_settled() const {
    if (!tree_.type.known) return types_are_known_ || layouts_.expects_only_trees();
    return layouts_.is_settled(tree_.type.type);
  }

  /// Applies the rules that do not depend on the message type. Those of `common_rules` are only
  /// needed for a message that does not fit its type.
  void check_start(const troupe::message& message, std::span<const std::uint8_t> bytes, bool fits) {
    if (level_ < validation_level::standard) return;
    if (parser_.executed_format().is_text && !begins_as_text(bytes))
      report(validation_level::standard, 0, {}, "is not text");
    if (fits) return;
    if (auto reason = common_->wrong_constant(bytes); !reason.empty())
      report(validation_level::standard, 0, {}, std::move(reason));
    if (auto reason = common_->wrong_keyword(bytes, message.dir); !reason.empty())
      report(validation_level::standard, 0, {}, std::move(reason));
    if (level_ < validation_level::strict) return;
    if (auto reason = common_->wrong_shape(bytes, message.dir); !reason.empty())
      report(validation_level::strict, 0, {}, std::move(reason));
    if (auto reason = common_->wrong_size(bytes); !reason.empty())
      report(validation_level::strict, 0, {}, std::move(reason));
  }

  void check_typed(const troupe::message& message, std::span<const std::uint8_t> bytes) {
    if (level_ >= validation_level::standard) check_size(bytes.size());
    if (level_ >= validation_level::strict) {
      report_end(tree_.type.known ? ends_.rejection_reason(tree_.type.type, bytes)
                                  : ends_.rejection_reason(bytes),
                 bytes);
      check_tags(bytes);
    }
    for (const auto& run : tree_.bodies) check_body(run, message, bytes);
    if (level_ >= validation_level::enterprise) check_state(message);
  }

  void check_size(std::size_t size) {
    const auto& expected = parser_.executed_format().types[tree_.type.type];
    if (!tree_.type.known && types_are_known_)
      return report(validation_level::standard, 0, {}, "the message type is unknown");
    if (!tree_.type.known) return;
    if (expected.seen < value_rules::min_seen) return;
    const auto slack = expected.longest - expected.shortest + 1;
    if (size + slack < expected.shortest || size > std::size_t{expected.longest} + slack)
      report(validation_level::standard, 0, {},
             std::to_string(size) + " bytes; messages of type " + expected.name + " had " +
                 std::to_string(expected.shortest) + " to " + std::to_string(expected.longest));
  }

  void report_end(std::string reason, std::span<const std::uint8_t> bytes) {
    const auto offset = static_cast<std::uint32_t>(bytes.size());
    if (!reason.empty()) report(validation_level::strict, offset, {}, std::move(reason));
  }

  /// BER reserves tag 0 for the end of values of indefinite length (X.690, section 8.1.5), which
  /// the parser does not support. Without this check, zero bytes behind a tree would pass as empty
  /// elements.
  void check_tags(std::span<const std::uint8_t> bytes) {
    for (const auto& leaf : tree_.leaves) {
      const bool is_tag = leaf.source == nullptr && leaf.kind == field_kind::enumeration;
      if (!is_tag) continue;
      auto reason = bytes[leaf.offset] == 0
                        ? std::string("the tag 0 is reserved")
                        : values_.tag_rejection_reason(tree_.type.type, bytes[leaf.offset]);
      if (reason.empty()) continue;
      report(validation_level::strict, leaf.offset, tree_.path_of(leaf), std::move(reason));
      return;
    }
  }

  void check_body(const parser::parse_tree::parsed_body& run, const troupe::message& message,
                  std::span<const std::uint8_t> bytes) {
    for (std::uint32_t i = 0; i < run.elements->size(); ++i) {
      const auto& extent = tree_.extents[run.first_extent + i];
      const auto* f = std::get_if<field>(&(*run.elements)[i].node);
      if (f == nullptr || extent.begin == parser::parse_tree::none) continue;
      const auto value = bytes.subspan(extent.begin, extent.end - extent.begin);
      const auto report_field = [&](validation_level level, const std::string& reason) {
        if (!reason.empty())
          report(level, extent.begin, tree_.path_of(run.parent, f->name), reason);
      };
      if (level_ >= validation_level::standard)
        report_field(validation_level::standard, values_.rejection_reason(*f, value));
      if (level_ >= validation_level::strict)
        report_field(validation_level::strict, broken_relation(tree_, run, i, bytes));
      if (level_ >= validation_level::enterprise && is_counter(*f, run, value))
        report_field(
            validation_level::enterprise,
            counters_.check_next(*f, message, parser::read_number(value, f->order), value.size()));
    }
  }

  /// Counters inside lists and choices are not checked, because they do not count messages.
  static bool is_counter(const field& f, const parser::parse_tree::parsed_body& run,
                         std::span<const std::uint8_t> value) {
    return f.kind == field_kind::sequence && f.step && run.parent == 0 && !value.empty() &&
           value.size() <= 8;
  }

  void check_state(const troupe::message& message) {
    if (!tree_.type.known) return;
    const auto reason = states_.check_next(message.flow, tree_.type.type);
    if (!reason.empty()) report(validation_level::enterprise, 0, {}, reason);
  }

  void report(validation_level level, std::uint32_t offset, std::string path, std::string reason) {
    ++message_violations_;
    ++out_.violations_by_level[static_cast<std::size_t>(level)];
    if (out_.violations.size() < violations_kept)
      out_.violations.push_back({.message = number_,
                                 .offset = offset,
                                 .level = level,
                                 .path = std::move(path),
                                 .reason = std::move(reason)});
  }

  parser::message_parser parser_;
  validation_level level_;
  value_rules values_;
  end_rules ends_;
  layout_rules layouts_;
  std::optional<common_rules> common_;   // `nullopt` if the format is rejected
  std::optional<start_profile> starts_;  // from level `strict` on
  counter_rules counters_;
  state_rules states_;
  parser::parse_tree tree_;
  validation out_;
  bool types_are_known_ = false;
  std::uint32_t number_ = 0;
  std::uint64_t message_violations_ = 0;
};

}  // namespace

validation validate(const format& format, const traffic_group& group, validation_level level,
                    const work_context& work, const message_rules& added) {
  group_validator validator(format, level);
  const bool has_added = added.check && level == validation_level::enterprise;
  for (std::uint32_t i = 0; i < group.messages.size(); ++i) {
    if (work.stop.stop_requested()) return validator.take_result(true);
    const message& next = group.messages[i];
    validator.check_message(i, next, group.payload(next),
                            has_added ? added.check(group, next) : std::vector<violation>{});
  }
  return validator.take_result(false);
}

message_check strict_check(const format& format) {
  return [validator = std::make_shared<group_validator>(format, validation_level::strict)](
             std::span<const std::uint8_t> payload, direction dir) {
    validator->check_message(0, {.dir = dir}, payload, {});
    return validator->take_violations();
  };
}

}  // namespace troupe::validator
