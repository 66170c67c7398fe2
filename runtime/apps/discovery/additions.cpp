#include "runtime/apps/discovery/additions.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>
#include <stdexcept>

namespace troupe::detail {

node_step checked_step(addition_step step) {
  if (!step.run) throw std::invalid_argument("the step of an addition needs the function `run`");
  const auto checked = [run = std::move(step.run)](const addition_job& job,
                                                   addition_callback done) {
    run(job.request, [done = std::move(done)](result<result_addition> added) {
      if (added && !(added->json.starts_with('{') && nlohmann::json::accept(added->json)))
        return done(error{errc::internal, "its step has made no JSON object"});
      done(std::move(added));
    });
  };
  return {checked, std::move(step.prepare)};
}

wire::addition addition_or_missing(wire::addition_kind kind, result<wire::addition> outcome) {
  if (outcome) return *std::move(outcome);
  const std::string reason = clean_text(public_part(outcome.error().text));
  const std::string_view member = wire::addition_members[static_cast<std::size_t>(kind)];
  return {nlohmann::json{{"missing", reason}}.dump(),
          concat({"\nThe ", member, " is missing: ", reason, "\n"})};
}

}  // namespace troupe::detail
