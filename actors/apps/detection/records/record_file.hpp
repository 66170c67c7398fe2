#pragma once

#include "actors/apps/detection/records/field_account.hpp"
#include "actors/apps/detection/records/flow_lines.hpp"
#include "actors/apps/detection/records/record_order.hpp"

namespace troupe::detection {

/// Reads a file of flow records in pieces of any size: a log of Zeek or Suricata, a table, or messages of NetFlow,
/// IPFIX or sFlow one after the other. What cannot be read is skipped and counted.
class record_file {
 public:
  /// Returns the name of the format of a file that begins so, or nothing. Pass 4 KiB if there are as many.
  [[nodiscard]] static std::string_view sniff(byte_view head);

  /// For a part of a recording. The caller finishes that.
  explicit record_file(record_order& recording, time_zone zone = {},
                       tables::notation_options notation = {})
      : order_(recording), lines_(zone, notation) {}
  /// For a file by itself, whose flows are passed on as they come.
  explicit record_file(const record_sink& sink)
      : own_order_(std::make_unique<record_order>(sink, input_order::arrival)),
        order_(*own_order_) {}

  /// Call it before `feed` with the bytes that `sniff` has seen, so that CloudWatch's JSON is known from its first line.
  /// They also show how a spreadsheet has written dates and fractions.
  void expect(byte_view head);
  void feed(byte_view bytes);
  [[nodiscard]] std::vector<unused_input> finish();
  /// Names the guesses, the fields that vary and the values that mean nothing to the readers.
  [[nodiscard]] std::vector<std::string> notes() const;
  [[nodiscard]] bool has_rejections() const noexcept {
    return rejected_.messages + lost_bytes_ > 0;
  }

 private:
  void read_lines(std::string_view text);
  void read_line(std::string_view line);
  /// Reads while more than `kept_bytes` are buffered.
  void read_messages(std::size_t kept_bytes);
  void reject(std::string_view unit, const error& problem, std::size_t bytes);

  std::unique_ptr<record_order> own_order_;
  record_order& order_;
  sensed_sink sink_ = std::bind_front(&record_order::add, &order_);
  flow_lines lines_;
  std::optional<bool> is_binary_;
  std::string buffer_;
  bool is_behind_cr_ = false;   // An LF that follows belongs to the same line end.
  std::uint64_t position_ = 0;  // in lines or messages
  unused_input other_events_{"events that are neither flows nor DNS questions", 0, 0, {}};
  std::uint64_t lost_bytes_ = 0;  // behind a place where no message begins
  unused_input rejected_;
  field_account account_;
};

}  // namespace troupe::detection
