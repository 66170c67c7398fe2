#include "runtime/config/pages.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <string_view>
#include <vector>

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

This page lists the keys of the node and of all [modules](modules.md) of `troupe`, with their
defaults. It is generated from the tables of keys; a test compares the two. The keys of your own
modules follow the same rules ([modules.md](../guides/modules.md#settings)).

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
source tree. If there is none, the built-in values are used. The models of discovery are in that folder too, so a program that was
copied alone reports "no grammar model" until it gets `--config-dir`.

Durations have the unit ns, us, ms, s, m or h (`100ms`), sizes B, KiB, MiB or GiB (`64MiB`).

A running node takes over the objectives and the keys that are marked "reload" when it gets SIGHUP
([operations.md](../guides/operations.md#signals)). All others need a restart.
)";

constexpr std::string_view modules_head = R"(# The modules of `troupe`

This page is generated from the declarations of the modules; a test compares the two. A module that
another one *needs* must be in the node. One that it *uses* may be missing. The
[guide to modules](../guides/modules.md#other-modules) says how a program lists them.

| module | needs | uses | keys | tabs |
|---|---|---|---|---|
)";

constexpr std::string_view rules_head = R"(
## Rules of alerts

A node with the module `alerts` has these rules. Its configuration can
[change or disable them](../guides/alerts.md#rules).

| module | rule | meaning | fields |
|---|---|---|---|
)";

/// "a, b, c", without repetitions. `show` gives the text of one item.
template <class Items, class Show>
std::string listed(const Items& items, Show show) {
  std::vector<std::string> seen;
  std::string text;
  for (const auto& item : items) {
    std::string shown = show(item);
    if (std::ranges::count(seen, shown) > 0) continue;
    text += concat({text.empty() ? "" : ", ", shown});
    seen.push_back(std::move(shown));
  }
  return text;
}

std::string module_row(const module_declaration& module) {
  const auto as_code = [](const std::string& name) { return concat({"`", name, "`"}); };
  const auto as_link = [](const config_key& key) {
    return concat({"[", key.section(), "](configuration.md#", key.section(), ")"});
  };
  return concat({"| `", module.name, "` | ", listed(module.needs, as_code), " | ",
                 listed(module.uses, as_code), " | ", listed(module.keys, as_link), " | ",
                 listed(module.tabs, [](const page_tab& tab) { return tab.title; }), " |\n"});
}

std::string rule_rows(const module_declaration& module) {
  const auto as_field = [](const auto& field) {
    return concat({"`", field.first, ": ", field.second, "`"});
  };
  std::string text;
  for (const alert_declaration& rule : module.alerts) {
    text += concat({"| `", module.name, "` | `", rule.name, "` | ", rule.meaning, " | ",
                    listed(rule.values, as_field), " |\n"});
  }
  return text;
}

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

std::string configuration_page(std::span<const config_key> all_keys) {
  const options defaults;
  std::string text(page_head);
  std::string_view section;
  for (const auto& key : all_keys) {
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

std::string modules_page(std::span<const module_declaration* const> modules) {
  std::string text(modules_head);
  for (const module_declaration* module : modules) text += module_row(*module);
  text += rules_head;
  for (const module_declaration* module : modules) text += rule_rows(*module);
  return text;
}

}  // namespace troupe
