#pragma once

#include <troupe/options.hpp>
#include <troupe/serving.hpp>

#include "messages/versions.hpp"
#include "runtime/modules/serving/handler_traits.hpp"

namespace troupe::serving {

/// One entry of `serving.services`. Its paths are absolute.
struct declaration {
  served_model model;  // without `calls`
  service_options options = {};
  std::string code = {};    // the file or the module
  std::string symbol = {};  // the class or the function in it
  std::string data = {};    // a file or a folder
  std::string python = {};
  std::string run_in =
      {};  // Later versions get their folders in it. If it is empty, the node chooses.
  std::string trees = {};  // "all" or "best"; empty if the entry does not say
  std::map<std::string, std::string> arguments = {};
  handler_options handler = {};
  std::uint32_t concurrency = 16;  // the open requests of a worker in Python
  bool reloads = false;            // An edit of the first version replaces its workers.

  [[nodiscard]] bool is_code_a_file() const { return code.ends_with(".py"); }
  [[nodiscard]] std::string first_version() const {
    return options.version.value_or(std::string(default_version));
  }
};

/// In the order of their names. Throws std::runtime_error with the key that is wrong.
[[nodiscard]] std::vector<declaration> declarations_in(const options& settings);

}  // namespace troupe::serving
