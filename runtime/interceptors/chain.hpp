#pragma once

#include <troupe/interceptor.hpp>

#include <memory>
#include <string>
#include <vector>

namespace troupe::interceptors {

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
};

/// Asks each definition for its interceptor. Throws std::invalid_argument if one has no name or no
/// factory, if two that apply have the same name, or if a factory throws.
[[nodiscard]] chain make_chain(interceptor_context context,
                               std::vector<interceptor_definition> definitions);

/// The text of the exception that is being handled, marked as private.
[[nodiscard]] std::string current_exception_text();

}  // namespace troupe::interceptors
