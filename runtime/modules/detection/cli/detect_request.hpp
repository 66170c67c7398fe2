#pragma once

#include <troupe/discovery/capture.hpp>
#include "runtime/cli/settings.hpp"
#include "runtime/modules/discovery/cli/session.hpp"

namespace troupe::detection {

/// The command line of `detect`, `features` or `train forest`.
struct detect_request {
  std::vector<std::string> files;
  cli::live_source live;
  log_options log;
  cli::settings_request settings;
  std::string format = "text";
  std::string color = "auto";
  std::string only_engine;
  std::vector<std::string> silences;
  std::string output;
  std::uint32_t seed = 0;
  bool is_one_recording = false;
  bool lists_features = false;
  bool shows_keys = false;
  bool explains = false;
};

[[nodiscard]] cli::exit_code run_detect(const detect_request& request, cli::console& io);
[[nodiscard]] cli::exit_code run_features(const detect_request& request, cli::console& io);
[[nodiscard]] cli::exit_code run_train_forest(const detect_request& request, cli::console& io);

}  // namespace troupe::detection
