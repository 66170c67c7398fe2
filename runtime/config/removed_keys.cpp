#include "runtime/config/removed_keys.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {
namespace {

struct removed_key {
  std::string_view name;
  std::string_view reason;  // what always holds now, and what to do besides deleting the key
};

constexpr auto removed_keys = std::to_array<removed_key>({
    {"http.half_close_cancels", "A client that has closed its side is always gone."},
    {"kafka.null_as_empty", "A deletion is never an empty value."},
    {"models.use_registry", "The active version of a model always counts."},
    {"services.<name>.direct", "Every service has its protections, which cost no speed."},
    {"services.<name>.restarts.when_ejected", "A worker that stays ejected is always restarted."},
    {"serving.hide_exceptions",
     "Exceptions are always hidden. Raise troupe.Error for what callers shall read."},
    {"tracing.keep_system_cas",
     "A CA file is all that is trusted. Append the system's CAs to it if you need both."},
});

}  // namespace

std::optional<std::string> upgrade_step_of(std::string_view name) {
  const auto* const found = std::ranges::find(removed_keys, name, &removed_key::name);
  if (found == removed_keys.end()) return std::nullopt;
  return concat({"this key was removed, so delete it. ", found->reason, " See docs/upgrading.md."});
}

}  // namespace troupe
