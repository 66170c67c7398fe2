#pragma once

#include <stdexcept>
#include <string>
#include <vector>

#include "runtime/node/node_core.hpp"

namespace troupe::chaos {

/// The calls of the modules, and the lines of the log that are not about single actors, in their order.
class node_journal final : public log_sink {
 public:
  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return level > log_level::debug;
  }
  void write(log_level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    if (event.starts_with("child_") || event == "supervisor_gave_up") return;
    text += event;
    for (const auto& field : fields) {
      if (field.key == "open_requests" || field.key == "paths") text += "=" + field.value;
    }
    text += " ";
  }

  std::string text;
};

/// What the history has chosen for one module.
struct module_script {
  std::string name;
  supervised_child branch = {};
  error readiness = {};
  breaker_status breaker = {};
  std::uint64_t open_requests = 0;
  bool throws = false;  // in each step of a stop
  time_point drained = {};
};

/// A module that reports what its script says, and writes its calls into the journal.
class scripted_module final : public node_module {
 public:
  scripted_module(const module_script& script, node_journal& journal)
      : script_(script), journal_(journal) {}

  module_children children() override { return {.monitors = {}, .branches = {script_.branch}}; }
  void reload(const options& settings) override { record("reload=" + settings.log.level); }
  [[nodiscard]] error check_readiness() const override { return script_.readiness; }
  [[nodiscard]] std::vector<component_health> health_report() const override {
    return {{"own/" + script_.name, health::healthy, ""}};
  }
  [[nodiscard]] std::vector<breaker_report> breakers() const override {
    return {{script_.name, script_.breaker}};
  }
  std::optional<error> order_breaker(std::string_view dependency, breaker_order) override {
    if (dependency != script_.name) return std::nullopt;
    return error{errc::unavailable, script_.name};
  }
  [[nodiscard]] std::uint64_t open_requests() const override { return script_.open_requests; }

  void prepare_stop(time_point until) override { stop(until == script_.drained ? "prepare" : "?"); }
  void close(time_point until) override { stop(until == script_.drained ? "close" : "?"); }
  void save(bool was_ready) override { stop(was_ready ? "save" : "save_unready"); }
  void release() override { stop("release"); }

 private:
  void record(const std::string& call) { journal_.text += concat({script_.name, ".", call, " "}); }
  void stop(const std::string& step) {
    record(step);
    if (script_.throws) throw std::runtime_error("a defect");
  }

  const module_script& script_;
  node_journal& journal_;
};

}  // namespace troupe::chaos
