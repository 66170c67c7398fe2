#include "runtime/config/pages.hpp"

#include <troupe/support/text.hpp>

#include <string_view>

#include "runtime/config/keys.hpp"
#include "runtime/config/objectives.hpp"
#include "runtime/config/service_keys.hpp"

namespace troupe {
namespace {

/// The value as YAML text. An empty text is written as "", because in YAML nothing means that there
/// is no value.
std::string yaml_value(const config_key& key, const options& defaults) {
  const auto value = text_of(key, defaults);
  return value.empty() ? "\"\"" : value;
}

constexpr std::string_view yaml_head =
    R"(# All configuration keys of Troupe with their defaults. Generated from the tables of keys; a
# test compares the two. Later sources override this file: <environment>.yaml, your own file
# (--config), variables such as TROUPE__HTTP__PORT, and the command line. `troupe config show`
# prints the result. Durations have the unit ns, us, ms, s, m or h, sizes B, KiB, MiB or GiB.
)";

constexpr std::string_view page_head = R"(# Configuration

This page lists the configuration keys with their defaults, as in `config/default.yaml`. It is
generated from the tables of keys; a test compares the two. The keys of your own modules follow the
same rules, and may be lists and maps ([modules.md](../guides/modules.md#settings)).

Further sections have their own pages: [alerts](../guides/alerts.md#settings),
[anomalies](../guides/anomalies-in-a-node.md#settings), [assessment](../guides/assessment.md#controls),
[detection](../guides/detection_node.md#settings), [jobs](../guides/jobs.md#settings), [kafka](../guides/kafka.md#settings),
[llm](../guides/assessment.md#a-summary-in-words) and [tracing](../guides/tracing.md#samplers).

A value can come from several sources. Each source overrides those before it:

1. the built-in values, which are the defaults on this page
2. `default.yaml`
3. `<environment>.yaml` beside it (`development`, `production`)
4. your own file (`--config`)
5. environment variables: `TROUPE__HTTP__PORT` for the key `http.port`
6. the command line

`troupe config show` prints every value and its source. `troupe config check FILE` checks a file. An
unknown key or an invalid value stops the start, with an error that names file, line, key, value and
the allowed values.

The folder of `default.yaml` is the one given on the command line, otherwise `TROUPE_CONFIG_DIR`,
otherwise the installed one beside the executable (`../share/troupe/config`), otherwise that of the
source tree. If there is none, the built-in values are used.

Durations have the unit ns, us, ms, s, m or h (`100ms`), sizes B, KiB, MiB or GiB (`64MiB`).

A running node takes over the objectives and the keys that are marked "reload" when it gets SIGHUP
([operations.md](../guides/operations.md#signals)). All others need a restart.
)";

}  // namespace

std::string default_yaml() {
  const options defaults;
  std::string text(yaml_head);
  std::string_view section;
  for (const auto& key : config_keys()) {
    if (key.section() != section) {
      section = key.section();
      text += concat({"\n", section, ":\n"});
    }
    const auto value = yaml_value(key, defaults);
    text += concat({"  # ", key.meaning, "\n  ", key.member(), ": ", value, "\n"});
  }
  return text + objectives_yaml();
}

std::string configuration_page() {
  const options defaults;
  std::string text(page_head);
  std::string_view section;
  for (const auto& key : config_keys()) {
    if (key.section() != section) {
      section = key.section();
      text += concat(
          {"\n## ", section,
           "\n\n| key | default | allowed | meaning | changes by |\n|---|---|---|---|---|\n"});
    }
    const auto value = yaml_value(key, defaults);
    const auto allowed = allowed_values(key);
    text += concat({"| `", key.name, "` | `", value, "` | ", allowed, " | ", key.meaning,
                    key.is_reloadable ? " | reload |\n" : " | restart |\n"});
  }
  return text + objectives_page() + services_page();
}

}  // namespace troupe
