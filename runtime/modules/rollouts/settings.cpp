// The keys of the section `rollouts`.

#include <troupe/rollout_options.hpp>
#include <troupe/settings.hpp>

std::vector<troupe::config_key> troupe::detail::rollouts_keys() {
  using namespace keys;
  return keys_of_module(
      "rollouts",
      {time("rollouts.ready_time", &rollout_settings::ready_time, second, 24 * hour,
            "how long a new version may load, or run on no node, before it is rolled back")
           .reloadable(),
       time("rollouts.keep_previous", &rollout_settings::keep_previous, duration{0}, 720 * hour,
            "how long a replaced model stays loaded, so that a rollback acts at once")
           .reloadable(),
       text("rollouts.code_folders", &rollout_settings::code_folders,
            "the only places from which the node takes new code, as FOLDER/SERVICE/VERSION")});
}
