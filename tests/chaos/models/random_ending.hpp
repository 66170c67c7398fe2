#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/rng.hpp>

#include <stdexcept>

#include "tests/chaos/models/supervisor_model.hpp"

namespace troupe::chaos {

/// Chooses how a child of a supervisor ends.
[[nodiscard]] inline supervisor_model::ending random_ending(rng& random) {
  switch (random.below(10)) {
    case 0: return {{}, {}};
    case 1: return {caf::exit_reason::user_shutdown, {errc::stopping, "shutdown"}};
    case 2: return {caf::exit_reason::kill, {errc::unavailable, "killed"}, true};
    case 3:
    case 4: {
      const error reason{static_cast<errc>(random.between(1, static_cast<int>(errc::internal))),
                         "as planned"};
      return {make_error(reason), reason, true};
    }
    case 5: {
      // The numbers of CAF's exit reasons mean nothing in another category.
      const caf::error reason{static_cast<std::uint8_t>(random.between(1, 8)),
                              random.chance(0.5) ? caf::atom("system") : caf::atom("program")};
      return {reason, to_error(reason), true};
    }
    default: break;
  }
  const request_id killer{random.below(40)};
  const bool was_request = random.chance(0.2);
  const auto thrown = std::make_exception_ptr(std::runtime_error("a defect"));
  return {.exit_reason = crash_error(thrown, killer, was_request),
          .reason = {errc::crashed, "[only for operators] a defect"},
          .is_failure = true,
          .killer = killer,
          .is_dead_letter = killer && !was_request};
}

}  // namespace troupe::chaos
