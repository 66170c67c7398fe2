#include "runtime/modules/discovery/additions.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

namespace troupe::detail {

wire::addition addition_or_missing(wire::addition_kind kind, result<wire::addition> outcome) {
  if (outcome) return *std::move(outcome);
  const std::string reason = clean_text(outcome.error().text);
  const std::string_view member = wire::addition_members[static_cast<std::size_t>(kind)];
  return {nlohmann::json{{"missing", reason}}.dump(),
          concat({"\nThe ", member, " is missing: ", reason, "\n"})};
}

}  // namespace troupe::detail
