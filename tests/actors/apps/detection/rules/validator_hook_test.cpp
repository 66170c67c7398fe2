#include <gtest/gtest.h>
#include <troupe/discovery.hpp>
#include <troupe/discovery/capture.hpp>
#include <troupe/module.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/rules/rule_file.hpp"
#include "tests/support/paths.hpp"

namespace troupe::detection {
namespace {

TEST(validator_hook,
     rules_serve_the_level_enterprise_and_the_cache_keeps_no_result_of_other_rules) {
  options settings;
  settings.log.level = "off";
  settings.models.classifier.clear();
  settings.config_folder = source_path("config");
  settings.compute.priority = "normal";
  discovery_node node(settings);
  discovery_request request;
  request.input =
      read_capture(as_bytes("aa 01 02 03\naa 05 de ad\naa 07 08 09\n"), "log")->groups.at(0);
  request.budget = std::chrono::minutes(1);
  request.level = validation_level::enterprise;
  request.only_stages = {stage_id::validator};
  const auto validated = [&](std::string_view test) {
    node.find_module<validator_hook>().set_message_rules(message_rules_of(
        *parse_rules(concat({"rules: {name: a, summary: b, when: [", test, "]}"}))));
    return *(*node.discover(request).wait())->found.validity;
  };
  EXPECT_EQ(validated("payload contains_hex dead, source != 10.0.0.1").valid, 3U);
  const validation found = validated("payload contains_hex dead");
  EXPECT_EQ(found.valid, 2U);
  EXPECT_EQ(found.violations.at(0),
            (violation{1, 2, validation_level::enterprise, "", "rule a: b"}));
  request.level = validation_level::strict;
  EXPECT_EQ(validated("payload contains_hex dead").valid, 3U);
}

}  // namespace
}  // namespace troupe::detection
