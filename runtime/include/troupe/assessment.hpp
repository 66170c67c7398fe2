#pragma once

// What captured traffic shows about its security, and the result of discovery in words. A program that lists
// `assessment_module()` links the target troupe::assessment. docs/guides/assessment.md is the guide.

#include <troupe/ids.hpp>
#include <troupe/module_definition.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

/// The keys `assessment.*`.
struct assessment_settings {
  std::vector<std::string> controls = {};  // files that extend the mapping to standards
};

/// The keys `llm.*`: an OpenAI-compatible server that writes summaries.
struct llm_settings {
  std::string url = {};  // up to "/v1"; without it, templates write them and nothing is sent
  std::string model = "default";
  std::string key_file = {};
  duration timeout = std::chrono::seconds(30);  // for all attempts at one summary
  std::uint32_t attempts = 3;
  std::uint32_t max_tokens = 1000;          // of one response
  std::uint64_t tokens_per_hour = 500'000;  // of this process, prompts included
  bool send_payload = false;
  std::string ca_file = {};  // empty: the certificates of the system
};

/// The module "assessment". It lets requests to "discovery" ask for `assessment` and `summary`. A node does not
/// start if a file of controls, `llm.url` or the key is invalid.
[[nodiscard]] module_definition assessment_module();
/// `assess` and the flags that it adds to `discover`, for <troupe/program.hpp>. List it after discovery's
/// commands. It is in the target troupe::assessment_commands.
void assessment_commands(cli::command_table& program);

}  // namespace troupe
