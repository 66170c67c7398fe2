#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/modules/tracing/trace_tree.hpp"
#include "messages/tracing/otlp.pb.h"
#include "runtime/modules/tracing/files/json_cursor.hpp"

namespace troupe::tracing {

/// Stands for the start of a record of Zipkin that has none, because it only adds to another span. It is far
/// from the real times, and from the small ones of virtual clocks.
inline constexpr std::uint64_t start_of_addition = max_span_time.count() - 1;

/// Collects the members of a span of Jaeger or of Zipkin's version 2, and turns them into OTLP.
class flat_span {
 public:
  void clear();
  /// Reads the value of any member.
  void read_member(json_cursor& in, std::string_view name);

  /// Whether the members were those of a span.
  [[nodiscard]] bool has_ids() const noexcept {
    return !span_.trace_id().empty() && !span_.span_id().empty();
  }
  /// Call it once, after the last member. Throws std::invalid_argument if the span only resembles these formats.
  [[nodiscard]] const otlp::Span& finish();

  [[nodiscard]] const otlp::Resource& process() const noexcept { return process_; }
  /// Where Jaeger lists the processes apart, the key of this one.
  [[nodiscard]] const std::string& process_key() const noexcept { return process_key_; }

 private:
  [[nodiscard]] std::string* id_member(std::string_view name);  // Both are null for other members.
  [[nodiscard]] std::string* text_member(std::string_view name);
  void read_reference(json_cursor& in);
  void read_remote_endpoint(json_cursor& in);
  [[nodiscard]] bool absorb(const otlp::KeyValue& tag);
  void set_times();

  otlp::Span span_;
  otlp::Resource process_;
  std::string process_key_;
  std::string kind_;
  std::string start_;  // These two are microseconds.
  std::string duration_;
  std::string remote_service_;
  std::string remote_address_;
  struct reference {
    std::string type = {};
    std::string trace = {};
    std::string span = {};
  };
  std::vector<reference> references_;
  bool is_of_zipkin_ = false;
  bool is_shared_ = false;
  bool has_attributes_ = false;
};

/// Reads a process of Jaeger or an endpoint of Zipkin.
void read_flat_process(json_cursor& in, otlp::Resource& out);

}  // namespace troupe::tracing
