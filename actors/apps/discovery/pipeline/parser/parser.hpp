#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/error.hpp>
#include "actors/apps/discovery/pipeline/parser/parse_tree.hpp"

namespace troupe::parser {

/// Parses messages by interpreting an inferred format.
///
/// Every message gets a result: its leaves cover all bytes without gaps or overlaps. If the format
/// does not fit, the remaining bytes become one leaf named "unparsed", and `error` says where and
/// why. If the format cannot be executed (see `check_format`), this leaf is the whole message.
/// `limit` bounds the work per message. The parser does not check values; the validator does.
class message_parser {
 public:
  struct limit {
    /// Visited elements per message, including those inside BER trees and text.
    static constexpr std::uint32_t elements = 1U << 18;
  };

  explicit message_parser(std::shared_ptr<const format> message_format);
  explicit message_parser(const format& message_format);  // copies the format

  /// Returns a parser that refers to the format instead of copying it. The format must outlive the
  /// parser.
  [[nodiscard]] static message_parser borrowing(const format& message_format);

  /// The reason why the format cannot be executed, or `errc::none` if it can.
  [[nodiscard]] const error& format_error() const noexcept { return format_error_; }
  [[nodiscard]] const format& executed_format() const noexcept { return *executed_format_; }

  [[nodiscard]] std::uint32_t type_of(std::span<const std::uint8_t> bytes, direction dir) const;

  [[nodiscard]] parsed_message parse(std::span<const std::uint8_t> bytes, direction dir) const;

  /// Like `parse`, but faster for many messages: it reuses the memory of `out` and builds no paths.
  void parse_into(parse_tree& out, std::span<const std::uint8_t> bytes, direction dir) const;

 private:
  std::shared_ptr<const format> executed_format_;
  error format_error_;
};

}  // namespace troupe::parser
