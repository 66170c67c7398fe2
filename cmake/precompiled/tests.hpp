#pragma once

// Clang compiles the templates that these headers use only once, see cmake/test_compiler.cmake.

#include <troupe/caf.hpp>
#include <troupe/discovery.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store.hpp>
#include <troupe/support/text.hpp>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <caf/scheduler/test_coordinator.hpp>

#include <future>
#include <random>
#include <ranges>
#include <thread>

#include "cmake/precompiled/modules.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::precompiled {

template <class Json>
std::string use_json(const std::string& text) {
  Json value = Json::parse(text);
  value["key"].push_back({text, 1, 1.0, true, text.size(), std::int64_t{1}});
  value[text] = value.at(0) == value.at("key");
  return value.dump() + value.value("key", text);
}

/// Is never called. It instantiates what many units would.
inline void use_common_templates(const std::string& text, caf::scoped_actor& self) {
  EXPECT_EQ(use_json<nlohmann::json>(text), use_json<nlohmann::ordered_json>(text));
  EXPECT_EQ(text.size(), 1U);
  EXPECT_EQ(std::vector{text}, std::vector{fmt::format("{}", text)});
  self->request(caf::actor(), caf::infinite, text).receive([] {}, [](const caf::error&) {});
}

}  // namespace troupe::precompiled
