#pragma once

#include "runtime/service/keys/key_runner.hpp"

namespace troupe::detail {

/// Like `make_key_runner`, for keys without `save`. It takes only a `key_turn`, begins each once at most, and changes
/// its state in place. After an exception, or if the runner ends during a handler, that state is empty.
[[nodiscard]] std::unique_ptr<any_worker> make_unsaved_key_runner(key_runner_setup setup);

}  // namespace troupe::detail
