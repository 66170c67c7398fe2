#pragma once

#include <functional>
#include <memory>
#include <utility>

namespace troupe {

/// For a program's callback that has to pass code which copies it. All copies call the same object.
template <class Result, class... Arguments>
[[nodiscard]] std::function<Result(Arguments...)> copyable(
    std::move_only_function<Result(Arguments...)> callback) {
  if (!callback) return {};
  return [shared = std::make_shared<decltype(callback)>(std::move(callback))](
             Arguments... arguments) { return (*shared)(std::forward<Arguments>(arguments)...); };
}

}  // namespace troupe
