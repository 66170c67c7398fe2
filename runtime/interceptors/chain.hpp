#pragma once

#include <troupe/interceptor.hpp>

#include <memory>
#include <string>
#include <vector>

namespace troupe::interceptors {

/// An interceptor that may evaluate a request by itself alone, so that an entity can ask it within its turn.
class request_check : public interceptor {
 public:
  /// Otherwise it must see each call and its response.
  [[nodiscard]] virtual bool needs_only_request() const noexcept = 0;
  /// Whether `before` would pass the request and note nothing. For any thread.
  [[nodiscard]] virtual bool passes(const void* request, time_point deadline,
                                    time_point now) const noexcept = 0;
};

/// The interceptors of one target, in their order. It outlives the routers of the target, and each of
/// them runs it with a `call_table`.
struct chain {
  struct link {
    std::string name;
    std::shared_ptr<interceptor> code;
    prometheus::Counter& rejected;
    prometheus::Counter& responded;
    prometheus::Counter& delayed;
    prometheus::Counter& threw;
    bool may_forward = true;  // While it holds a call, it may have the request handled elsewhere.
  };

  interceptor_context context;
  std::vector<link> links = {};
  std::vector<const request_check*> checks = {};  // those of them that need only the request
};

/// Asks each definition for its interceptor. Throws std::invalid_argument if one has no name or no
/// factory, if two that apply have the same name, or if a factory throws.
[[nodiscard]] chain make_chain(interceptor_context context,
                               std::vector<interceptor_definition> definitions);

/// The text of the exception that is being handled, marked as private.
[[nodiscard]] std::string current_exception_text();

}  // namespace troupe::interceptors
