#pragma once

#include <troupe/alerts.hpp>
#include <troupe/result.hpp>

#include "actors/modules/alerts/ledger.hpp"
#include "actors/modules/alerts/retry_policy.hpp"

namespace troupe::alerts {

/// One entry of `alerts.channels`. It holds no secret.
struct channel {
  channel_kind kind = channel_kind::log;
  channel_route route = {};
  std::string url = {};
  std::string url_file = {};
  std::string secret_file = {};  // a routing key, a token, a signing key or a password
  std::string ca_file = {};
  duration timeout = std::chrono::seconds(15);
  std::string from = {};  // These four are for mail, and `user` for Alertmanager too.
  std::vector<std::string> to = {};
  std::string user = {};
  bool requires_tls = true;

  [[nodiscard]] const std::string& name() const noexcept { return route.channel; }
};

/// What the files of a channel contain. It must reach neither a log nor a response.
struct channel_access {
  std::string url = {};
  std::string secret = {};
};

/// Returns `bad_config` with the key of the first problem, also for one in the files of a channel. In a
/// simulation each channel keeps its route, but writes to the log and needs no files.
[[nodiscard]] result<std::vector<channel>> channels_in(const alerts_settings& settings,
                                                       bool is_simulated = false);

/// Reads and checks the files. That is done for each attempt, so a secret can be replaced at any time.
[[nodiscard]] result<channel_access> read_access(const channel& target);

}  // namespace troupe::alerts
