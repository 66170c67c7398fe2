#include <gtest/gtest.h>

#include <troupe/load_options.hpp>
#include <troupe/module.hpp>

#include <fstream>

#include "runtime/config/keys.hpp"
#include "runtime/node/node_core.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;
using price_map = std::map<std::string, double>;

struct shop_settings {
  int floor = 0;
  texts depots = {"north"};
  std::vector<duration> pauses;
  price_map prices;
};

struct shop : node_module {
  explicit shop(const module_context& /*node*/) {}
  void reload(const options& settings) override { reloaded = settings.of<shop_settings>(); }
  shop_settings reloaded;
};

module_definition shop_module() {
  using namespace keys;
  return define_module<shop>("shop")
      .settings({number("shop.floor", &shop_settings::floor, -2, 9, "of the building"),
                 text("shop.depots", &shop_settings::depots, "their names"),
                 time("shop.pauses", &shop_settings::pauses, 1ms, 1h, "between attempts"),
                 number("shop.prices", &shop_settings::prices, 0, 100, "by item").reloadable()})
      .objective({"shop_ready",
                  "the shop is open",
                  {{"metric", "troupe_ready"},
                   {"kind", "gauge"},
                   {"aggregation", "value"},
                   {"operator", ">="},
                   {"threshold", "1"},
                   {"target", "0.99"}}});
}

result<loaded_options> load(const std::string& yaml, config_request request = {}) {
  const test::temporary_folder folder;
  std::ofstream(folder / "shop.yaml") << yaml;
  request.user_file = folder / "shop.yaml";
  request.modules = {shop_module()};
  request.overrides.emplace_back("log.level", "off");
  return load_options(request);
}

shop_settings settings_of(const std::string& yaml, const config_request& request = {}) {
  const auto loaded = load(yaml, request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  return loaded->values.of<shop_settings>();
}

testing::AssertionResult is_rejected(const std::string& yaml, const std::string& part) {
  const auto loaded = load(yaml);
  if (!loaded && contains(loaded.error().text, part)) return testing::AssertionSuccess();
  return testing::AssertionFailure() << (loaded ? "it is accepted" : loaded.error().text);
}

TEST(the_settings_of_a_module, are_read_in_both_styles_of_yaml_and_replace_the_defaults) {
  for (const char* yaml :
       {"shop:\n  floor: -2\n  depots: [east, west]\n  pauses: [1ms, 1h]\n  prices: {tea: 2.5}\n",
        "shop:\n  depots:\n    - east\n    - west\n  prices:\n    tea: 2.5\n  pauses:\n  - 1ms\n"
        "  - 1h\n  floor: -2\nlog:\n  format: text\n"}) {
    const auto read = settings_of(yaml);
    EXPECT_EQ(read.floor, -2);
    EXPECT_EQ(read.depots, (texts{"east", "west"}));
    EXPECT_EQ(read.pauses, (std::vector<duration>{1ms, 1h}));
    EXPECT_EQ(read.prices, (price_map{{"tea", 2.5}}));
  }
  EXPECT_EQ(settings_of("").depots, texts{"north"});
  EXPECT_EQ(settings_of("shop:\n  depots: []\n").depots, texts{});
}

TEST(the_settings_of_a_module, come_from_variables_and_arguments_which_can_set_one_entry_of_a_map) {
  config_request request;
  request.variables = {{"TROUPE__SHOP__DEPOTS", "[a, 'b, c']"}, {"TROUPE__SHOP__PRICES__TEA", "3"}};
  request.overrides = {{"shop.prices.Earl Grey 2.0", "4"}};
  const auto read = settings_of("shop:\n  prices: {tea: 1, milk: 2}\n", request);
  EXPECT_EQ(read.depots, (texts{"a", "b, c"}));
  EXPECT_EQ(read.prices, (price_map{{"Earl Grey 2.0", 4}, {"milk", 2}, {"tea", 3}}));
}

TEST(the_settings_of_a_module, keep_every_text_that_has_a_meaning_in_yaml) {
  const auto key = keys::text("shop.depots", &shop_settings::depots, "");
  options written;
  written.of<shop_settings>().depots = {"",     "null",     "~",   "a, b", "[x]", "k: v",
                                        "# no", " gap ",    "'\"", "*a",   "&a",  "!t",
                                        "-",    "größe ☕", "?",   "\\n"};
  options read;
  EXPECT_EQ(assign(key, text_of(key, written), read), std::nullopt) << text_of(key, written);
  EXPECT_EQ(read.of<shop_settings>().depots, written.of<shop_settings>().depots);
}

TEST(the_settings_of_a_module, are_rejected_with_their_line_and_what_is_allowed) {
  EXPECT_TRUE(is_rejected("shop:\n  floor: -3\n", "expected a whole number from -2 to 9"));
  EXPECT_TRUE(is_rejected("shop:\n  floor: [1]\n", ":2: 'shop.floor': a list stands where"));
  EXPECT_TRUE(is_rejected("shop:\n  depots: east\n", "expected a list like [a, b]"));
  EXPECT_TRUE(is_rejected("shop:\n  depots: {a: b}\n", "expected a list like [a, b]"));
  EXPECT_TRUE(is_rejected("shop:\n  prices: [1]\n", "expected a map like {name: value}"));
  EXPECT_TRUE(is_rejected("shop:\n  depots: [[a]]\n", "holds only single values"));
  EXPECT_TRUE(is_rejected("shop:\n  depots:\n  - a\n  -\n", "a value is missing"));
  EXPECT_TRUE(
      is_rejected("shop:\n  prices:\n    a: 1\n    a: 2\n", "stands twice, first in line 3"));
  EXPECT_TRUE(
      is_rejected("shop:\n  prices: {a: 1, b: 101}\n", "'b': expected a number from 0 to 100"));
  EXPECT_TRUE(is_rejected("shop:\n  pauses: [1ms, 5]\n", "'5': expected a duration from 1ms"));
  EXPECT_TRUE(is_rejected("shop:\n  depos: [a]\n", "did you mean shop.depots?"));
}

TEST(the_settings_of_a_module, hold_4096_values_in_a_list_and_no_more) {
  std::string values = "a";
  for (int count = 1; count < 4096; ++count) values += ",a";
  EXPECT_EQ(settings_of("shop:\n  depots: [" + values + "]\n").depots.size(), 4096U);
  EXPECT_TRUE(is_rejected("shop:\n  depots: [" + values + ",a]\n", "more than 4096 values"));
}

TEST(the_settings_of_a_module, change_with_a_reload_only_where_they_are_reloadable) {
  node running(load("")->values, {shop_module()});
  const auto report = running.reload(load("shop:\n  floor: 1\n  prices: {tea: 2}\n")->values);
  EXPECT_EQ(report->changed, texts{"shop.prices: {} -> {tea: 2}"});
  EXPECT_EQ(report->needs_restart, texts{"shop.floor: 0 -> 1"});
  EXPECT_EQ(running.find_module<shop>().reloaded.prices, (price_map{{"tea", 2}}));
  EXPECT_EQ(running.find_module<shop>().reloaded.floor, 0);
}

TEST(the_settings_of_a_module, are_checked_also_if_the_program_sets_them) {
  auto settings = load("")->values;
  node running(settings, {shop_module()});
  settings.of<shop_settings>().floor = 10;
  EXPECT_EQ(running.reload(settings).error().code, errc::bad_config);
  EXPECT_THROW(node(settings, {shop_module()}), std::runtime_error);
}

TEST(the_objective_of_a_module, is_watched_unless_the_configuration_disables_it) {
  const auto target_with = [](options settings) {
    settings.log.level = "off";
    node running(settings, {shop_module()});
    EXPECT_EQ(running.reload(settings)->changed, texts{});
    const auto& watched = detail::core_of(running).parts().settings.objectives;
    const auto found = std::ranges::find(watched, "shop_ready", &objective::name);
    return found == watched.end() ? 0 : found->target;
  };
  EXPECT_EQ(target_with({}), 0.99);
  EXPECT_EQ(target_with(load("objectives:\n  shop_ready:\n    target: 0.995\n")->values), 0.995);
  EXPECT_EQ(target_with(load("objectives:\n  shop_ready:\n    enabled: false\n")->values), 0);
}

}  // namespace
}  // namespace troupe
