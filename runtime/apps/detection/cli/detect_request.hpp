#pragma once

#include <troupe/discovery/capture.hpp>
#include "actors/apps/detection/story.hpp"
#include "runtime/apps/detection/cli/suricata_run.hpp"
#include "runtime/apps/discovery/cli/session.hpp"
#include "runtime/cli/invocation.hpp"

namespace troupe::detection {

/// The command line of `detect`, `hunt`, `features` or `train forest`.
struct detect_request {
  std::vector<std::string> files;
  cli::live_source live;
  log_options log;
  std::string decimal_mark;
  cli::settings_request settings;
  std::string format = "text";
  std::string color = "auto";
  std::string only_engine;
  std::vector<std::string> silences;
  std::vector<std::string> indicators;
  std::vector<std::string> indicator_columns;
  suricata_request suricata;
  bool is_one_recording = false;
  bool explains = false;
  bool keeps_all_signs = false;
  std::optional<hunt_query> hunt;  // The stories of hosts are printed in place of incidents.
};

/// With the members that all these commands have.
[[nodiscard]] detect_request request_of(const cli::invocation& call);

[[nodiscard]] cli::exit_code run_detect(const detect_request& request, cli::console& io);
[[nodiscard]] cli::exit_code run_features(cli::invocation& call, cli::console& io);
[[nodiscard]] cli::exit_code run_train_forest(cli::invocation& call, cli::console& io);

}  // namespace troupe::detection
