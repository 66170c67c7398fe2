#pragma once

#include <troupe/simulation.hpp>

#include <stdexcept>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// Writes what a workload reports into the history of its run.
class history_ledger final : public workload_ledger {
 public:
  explicit history_ledger(run_history& history) : history_(history) {}

  void accept(const std::string& item) override {
    history_.items[item].accepted = true;
    if (history_.current_request == 0) return;
    const request_record& request = history_.requests.at(history_.current_request - 1);
    if (request.poisoned || request.excused) excuse(item);
  }
  void effect(const std::string& item) override { ++history_.items[item].effects; }
  void dead_letter(const std::string& item, const std::string& reason) override {
    history_.items[item].dead_letter = reason;
  }
  void excuse(const std::string& item) override { history_.items[item].excused = true; }
  void excuse_request() override {
    if (history_.current_request == 0)
      throw std::logic_error("call `excuse_request` within the `on_response` of a load");
    history_.requests.at(history_.current_request - 1).excused = true;
  }
  void began(const std::string& work, duration after_deadline) override {
    duration& known = history_.lateness[work];
    known = std::max(known, after_deadline);
  }
  [[nodiscard]] call_history& add_history(const sequential_model& model) override {
    history_.call_histories.push_back({model, std::make_shared<call_history>()});
    return *history_.call_histories.back().calls;
  }

 private:
  run_history& history_;
};

}  // namespace troupe::chaos
