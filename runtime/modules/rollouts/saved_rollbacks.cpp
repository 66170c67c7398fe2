#include "runtime/modules/rollouts/saved_rollbacks.hpp"

#include <nlohmann/json.hpp>

#include <fstream>

#include "runtime/modules/rollouts/private_file.hpp"

namespace troupe::rollouts {
namespace {

constexpr int file_format = 1;

nlohmann::json json_of(const local_rollback& rollback) {
  return {{"version", rollback.version},
          {"left", rollback.left},
          {"rollout", rollback.rollout_id},
          {"active_since_ms", rollback.primary_since.count()}};
}

local_rollback rollback_in(const nlohmann::json& tree) {
  return {.version = tree.at("version").get<std::string>(),
          .left = tree.at("left").get<std::vector<std::string>>(),
          .rollout_id = tree.at("rollout").get<std::uint64_t>(),
          .primary_since = store_time(tree.at("active_since_ms").get<std::int64_t>())};
}

}  // namespace

saved_rollbacks::saved_rollbacks(std::filesystem::path file, logger log)
    : file_(std::move(file)), log_(std::move(log)) {
  if (std::error_code unknown; !file_.empty() && std::filesystem::exists(file_, unknown)) read();
}

void saved_rollbacks::read() try {
  const auto tree = nlohmann::json::parse(std::ifstream(file_));
  if (tree.at("format") != file_format) throw std::runtime_error("a newer release has written it");
  for (const auto& saved : tree.at("services").items())
    by_service_.emplace(saved.key(), rollback_in(saved.value()));
} catch (const std::exception& failure) {
  log_.error("local_rollbacks_not_read", {{"file", file_.native()}, {"reason", failure.what()}});
}

std::optional<local_rollback> saved_rollbacks::find(const std::string& service) const {
  const auto found = by_service_.find(service);
  return found == by_service_.end() ? std::nullopt : std::optional(found->second);
}

void saved_rollbacks::set(const std::string& service,
                          const std::optional<local_rollback>& rollback) {
  if (by_service_.erase(service) == 0 && !rollback) return;
  if (rollback) by_service_.emplace(service, *rollback);
  if (file_.empty()) return;
  const std::error_code failure = write();
  is_durable_ = !failure;
  if (failure) {
    log_.error("local_rollbacks_not_saved",
               {{"file", file_.native()}, {"reason", failure.message()}});
  }
}

std::error_code saved_rollbacks::write() const {
  if (by_service_.empty()) return replace_private_file(file_, "");
  nlohmann::json tree{{"format", file_format}};
  for (const auto& [service, rollback] : by_service_) tree["services"][service] = json_of(rollback);
  return replace_private_file(file_, tree.dump());
}

}  // namespace troupe::rollouts
