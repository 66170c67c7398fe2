#include "runtime/interceptors/chain.hpp"

#include <troupe/module/module_parts.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::interceptors {

namespace {

chain::link make_link(const interceptor_context& context, const std::string& name,
                      std::shared_ptr<interceptor> code) {
  const auto counter = [&](const char* decision) -> prometheus::Counter& {
    return context.metrics->counter(
        "troupe_interceptor_decisions_total", "Calls in which an interceptor has intervened",
        {{"target", context.target.name}, {"interceptor", name}, {"decision", decision}});
  };
  return {.name = name,
          .code = std::move(code),
          .rejected = counter("rejected"),
          .responded = counter("responded"),
          .delayed = counter("delayed"),
          .threw = counter("threw")};
}

bool is_position_of_policy(int position) {
  return position == interceptor_position::rate_limit || position == interceptor_position::cache ||
         position == interceptor_position::admission ||
         position == interceptor_position::bulkhead || position == interceptor_position::breaker;
}

}  // namespace

std::string current_exception_text() {
  try {
    throw;
  } catch (const std::exception& thrown) {
    return as_private(thrown.what());
  } catch (...) {
    return "an exception that is no std::exception";
  }
}

chain make_chain(interceptor_context context, std::vector<interceptor_definition> definitions) {
  std::ranges::stable_sort(definitions, {}, &interceptor_definition::position);
  chain out{.context = std::move(context)};
  for (const interceptor_definition& definition : definitions) {
    const auto problem = [&](const std::string& text) {
      return std::invalid_argument(concat(
          {"the interceptor '", definition.name, "' of ", out.context.target.name, " ", text}));
    };
    if (definition.name.empty() || !definition.make) throw problem("needs a name and a factory");
    std::shared_ptr<interceptor> code;
    try {
      code = definition.make(out.context);
    } catch (...) {
      throw problem(concat({"could not be made: ", current_exception_text()}));
    }
    if (!code) continue;
    if (std::ranges::count(out.links, definition.name, &chain::link::name) > 0) {
      throw problem("is there twice: give one of them another name");
    }
    const auto* const check = dynamic_cast<const request_check*>(code.get());
    if (check != nullptr && check->needs_only_request()) out.checks.push_back(check);
    out.links.push_back(make_link(out.context, definition.name, std::move(code)));
    out.links.back().may_forward = !is_position_of_policy(definition.position);
  }
  return out;
}

std::shared_ptr<const chain> chain_for(const module_parts& parts, call_target target,
                                       const std::vector<interceptor_definition>& own) {
  std::vector<interceptor_definition> definitions = parts.interceptors->definitions;
  definitions.insert(definitions.end(), own.begin(), own.end());
  chain out =
      make_chain({std::move(target), parts.node_metrics, parts.log}, std::move(definitions));
  return out.links.empty() ? nullptr : std::make_shared<const chain>(std::move(out));
}

}  // namespace troupe::interceptors
