#pragma once

#include <troupe/result.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>

#include "runtime/cli/console.hpp"

// The commands of this folder end at their first failure, with a std::runtime_error.

namespace troupe::detection {

inline void throw_if_failed(const error& failure, std::string_view file = {}) {
  if (failure) throw std::runtime_error(concat({file, file.empty() ? "" : ": ", failure.text}));
}

template <class Value>
[[nodiscard]] Value value_or_throw(result<Value> outcome, std::string_view file = {}) {
  if (!outcome) throw_if_failed(outcome.error(), file);
  return *std::move(outcome);
}

inline void throw_if_signalled(const cli::console& io) {
  if (const auto name = io.poll_signal()) throw std::runtime_error(concat({"stopped by ", *name}));
}

}  // namespace troupe::detection
