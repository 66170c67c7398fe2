#include "runtime/modules/rollouts/saved_gates.hpp"

#include <troupe/log.hpp>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include <exception>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>

#include "actors/modules/rollouts/gate_rule.hpp"
#include "runtime/modules/rollouts/private_file.hpp"
#include "runtime/modules/rollouts/records.hpp"

namespace troupe::rollouts {
namespace {

constexpr int gate_file_format = 1;

}  // namespace

saved_gates::saved_gates(std::filesystem::path file, logger log)
    : file_(std::move(file)), log_(std::move(log)) {
  if (std::error_code unknown; !file_.empty() && std::filesystem::exists(file_, unknown)) read();
}

void saved_gates::read() try {
  const auto tree = nlohmann::json::parse(std::ifstream(file_));
  if (tree.at("format") != gate_file_format)
    throw std::runtime_error("a newer release has written it");
  gate_map rules;
  for (const auto& saved : tree.at("gates").items())
    rules.emplace(saved.key(), decode<gate_rule>(saved.value().dump()));
  in_file_ = std::move(rules);
} catch (const std::exception& failure) {
  in_file_.reset();
  log_.error("gates_not_read", {{"file", file_.native()}, {"reason", failure.what()}});
}

void saved_gates::set(gate_map rules) {
  for (auto& [name, rule] : rules) rule.opening.reset();
  if (file_.empty() || in_file_ == rules) return;
  nlohmann::json tree{{"format", gate_file_format}};
  for (const auto& [name, rule] : rules) tree["gates"][name] = nlohmann::json::parse(encode(rule));
  const std::error_code failure = replace_private_file(file_, rules.empty() ? "" : tree.dump());
  in_file_ = std::move(rules);
  if (!failure) return;
  in_file_.reset();
  log_.error("gates_not_saved", {{"file", file_.native()}, {"reason", failure.message()}});
}

}  // namespace troupe::rollouts
