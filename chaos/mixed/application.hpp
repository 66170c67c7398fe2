#pragma once

#include <troupe/ids.hpp>
#include <troupe/module_definition.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace troupe::chaos::mixed {

/// docs/reference/chaos.md describes them. The last five are pipelines.
inline constexpr std::array<std::string_view, 9> all_parts = {
    "service", "outside", "keys", "timers", "stage", "booking", "batches", "quota", "canary"};

/// The keys `mixed.*`; `application_module` says what each means.
struct application_settings {
  std::vector<std::string> parts = {"service"};
  std::string burst_part = "stage";
  std::uint32_t burst = 0;
  std::uint32_t keys = 10;
  std::uint32_t workers = 4;
  std::string worker_kind = "blocking";
  duration cost = std::chrono::milliseconds(20);
  duration stage_cost = std::chrono::milliseconds(5);
  duration timer_delay = std::chrono::seconds(1);
  duration quota_outage{0};
  double canary_defects = 0;
  std::string recovery = "store";
  std::string outside_url = "http://127.0.0.1";

  [[nodiscard]] bool has(std::string_view part) const {
    return std::ranges::count(parts, part) > 0 || (burst > 0 && burst_part == part);
  }
};

/// The parts of one node. `POST /v1/mixed/PART` calls one, or offers an item to its pipeline, and `GET /v1/mixed` says
/// what has become of the items that this process has accepted.
[[nodiscard]] module_definition application_module();

}  // namespace troupe::chaos::mixed
