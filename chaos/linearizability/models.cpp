#include <troupe/linearizability.hpp>

#include <fmt/format.h>

#include <charconv>
#include <stdexcept>
#include <utility>

namespace troupe {
namespace {

void require_operation(std::string_view operation, std::string_view expected) {
  if (operation != expected)
    throw std::invalid_argument(fmt::format(
        "the model has the operations 'read' and '{}', but not '{}'", expected, operation));
}

/// Unsigned, so that a sum wraps around.
std::optional<std::uint64_t> counter_value(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (problem != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return static_cast<std::uint64_t>(number);
}

std::string write_register(std::string& state, std::string_view operation,
                           std::string_view argument) {
  require_operation(operation, "write");
  state = argument;
  return "";
}

std::string add_to_counter(std::string& state, std::string_view operation,
                           std::string_view argument) {
  require_operation(operation, "add");
  const std::optional<std::uint64_t> count = counter_value(state);
  const std::optional<std::uint64_t> amount = counter_value(argument);
  if (!count || !amount)
    throw std::invalid_argument(fmt::format("a counter needs decimal integers of 64 bits, not '{}'",
                                            count ? argument : state));
  return state = std::to_string(static_cast<std::int64_t>(*count + *amount));
}

std::string append_to_list(std::string& state, std::string_view operation,
                           std::string_view argument) {
  require_operation(operation, "append");
  if (argument.empty() || argument.find(',') != std::string_view::npos)
    throw std::invalid_argument(
        fmt::format("an item of a list must not be empty or have a comma: '{}'", argument));
  state.append(state.empty() ? "" : ",").append(argument);
  return "";
}

}  // namespace

sequential_model register_model(std::string initial_value) {
  return {std::move(initial_value), write_register};
}

sequential_model counter_model() { return {"0", add_to_counter}; }

sequential_model list_model() {
  return {"", append_to_list, [](std::string_view state, std::string_view later_state) {
            return later_state.starts_with(state);
          }};
}

}  // namespace troupe
