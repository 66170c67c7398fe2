#pragma once

#include <map>
#include <string>

#include "runtime/modules/tracing/files/flat_span.hpp"
#include "runtime/modules/tracing/span_builder.hpp"

namespace troupe::tracing {

/// Finds the spans in the JSON of OTLP, Tempo, Jaeger and Zipkin, by the names of the members and in any order of them.
/// A span that comes before its process waits in one without a program. If the input is cut, some still do at the end.
class trace_json_reader {
 public:
  trace_json_reader(span_builder& builder, span_set& out) : builder_(builder), out_(out) {}

  /// Reads all values of the stream. Throws what that throws, also for a wrong span.
  void read(json_cursor& in);

  /// Whether the server that has answered says that it has left something out.
  [[nodiscard]] bool is_partial() const noexcept { return is_partial_; }

 private:
  struct object_state {
    bool has_members = false;
    bool is_known = false;
    std::map<std::string, shared_process, std::less<>> processes = {};  // of Jaeger
    std::string complaint = {};                                         // of a server, as JSON
  };

  void read_any(json_cursor& in);
  void read_object(json_cursor& in);
  [[nodiscard]] bool read_container(json_cursor& in, std::string_view name, object_state& object);
  void read_verdict(json_cursor& in, bool is_status, object_state& object);
  void read_resource_spans(json_cursor& in);
  void read_scope(json_cursor& in, const shared_process& process);
  void assign_processes(std::size_t first, const object_state& object);
  [[nodiscard]] const shared_process& waiting_for(const std::string& key);
  void add(const otlp::Span& from, const shared_process& process);

  span_builder& builder_;
  span_set& out_;
  flat_span flat_;  // These three keep their memory from one span to the next.
  otlp::Span span_;
  otlp::Resource resource_;
  std::map<std::string, shared_process> waiting_;
  bool is_partial_ = false;
};

[[nodiscard]] inline bool waits_for_process(const span& each) {
  return each.source->process->program.empty();
}

}  // namespace troupe::tracing
