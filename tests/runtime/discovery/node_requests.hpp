#pragma once

#include <future>
#include <memory>
#include <utility>

#include "chaos/discovery/world/discovery_core.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe::detail {

inline options quiet() {
  options settings;
  settings.log.level = "off";
  settings.models.classifier.clear();
  settings.config_folder = source_path("config");
  settings.compute.priority = "normal";
  return settings;
}

inline discovery_request request_for(traffic_group_ptr input,
                                     duration budget = std::chrono::seconds(20)) {
  discovery_request request;
  request.input = std::move(input);
  request.budget = budget;
  return request;
}

inline const discovery_result& result_in(const discovery_outcome& outcome) { return **outcome; }

/// The real stages, with one replaced.
inline node_parts parts_with(stage_id stage, worker::stage_function replacement) {
  auto table = worker::make_stage_table(nullptr, test::shipped_grammar());
  table[static_cast<std::size_t>(stage)] = std::move(replacement);
  return {.stages = std::make_shared<const worker::stage_table>(std::move(table)),
          .model_version = 0,
          .model_note = {}};
}

inline discovery_outcome discover(detail::discovery_core& node, discovery_request request) {
  std::promise<discovery_outcome> answer;
  node.discover(std::move(request),
                [&](discovery_outcome outcome) { answer.set_value(std::move(outcome)); });
  return answer.get_future().get();
}

}  // namespace troupe::detail
