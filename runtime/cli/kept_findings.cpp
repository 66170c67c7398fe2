#include "runtime/cli/kept_findings.hpp"

#include <troupe/jobs.hpp>
#include <troupe/module.hpp>
#include <troupe/support/text.hpp>

#include <mutex>

namespace troupe::cli {
namespace {

/// A node inside the command that only writes findings. Thread-safe.
class kept_findings {
 public:
  /// Throws std::runtime_error if the node does not start, or a gate is closed.
  kept_findings(const options& settings, const std::vector<module_definition>& modules)
      : host_(inner_settings(settings), inner_modules(modules)),
        learning_(host_.find_module<learning_handle>()) {
    if (!learning_.is_open(learning_part::findings, ""))
      throw std::runtime_error("a gate is closed for the project; see `gate list`");
  }

  /// Waits for the store if the backlog is full.
  void report(const finding& item) {
    const std::lock_guard hold(lock_);
    error problem = learning_.report(item);
    if (problem.code == errc::overloaded && !problem_) {
      problem = learning_.flush();
      if (!problem) problem = learning_.report(item);
    }
    if (!problem_) problem_ = problem;
    ++count_;
  }

  /// Returns the number of findings once all are durable.
  [[nodiscard]] result<std::size_t> finish() {
    const std::lock_guard hold(lock_);
    if (const error problem = learning_.flush()) return problem;
    if (problem_) return problem_;
    return count_;
  }

 private:
  static options inner_settings(const options& settings) {
    options out;
    out.store = settings.store;
    out.of_modules = settings.of_modules;
    out.node.name = settings.node.name;
    out.http.enabled = false;
    out.log.level = "error";
    out.of<job_settings>().enabled = false;
    return out;
  }

  static std::vector<module_definition> inner_modules(std::vector<module_definition> modules) {
    std::erase_if(modules, [](const module_definition& each) {
      const std::string name = each.declaration ? each.declaration->name : "";
      return name != "learning" && name != "jobs" && name != "rollouts" && name != "store";
    });
    return modules;
  }

  troupe::node host_;
  learning_handle& learning_;
  std::mutex lock_;
  error problem_;
  std::size_t count_ = 0;
};

}  // namespace

parameter project_option() {
  return option("--project", "NAME", "Keep the findings there")
      .checked_by([](const std::string& name) {
        return is_project_name(name) ? "" : "use 1 to 64 letters, digits and _-./";
      })
      .overriding([](const std::string& name) {
        return name_list{"learning.enabled=true", concat({"learning.project=", name})};
      });
}

exit_code with_findings(const options& settings, console& io,
                        const std::function<exit_code(const std::function<void(finding)>&)>& work) {
  const auto& keys = settings.of<learning_settings>();
  if (!keys.enabled) return work({});
  std::optional<kept_findings> keeper;
  std::function<void(finding)> report;
  result<std::size_t> count = std::size_t{0};
  try {
    report = std::bind_front(&kept_findings::report, &keeper.emplace(settings, io.modules));
  } catch (const std::runtime_error& problem) {
    count = error{errc::unavailable, problem.what()};
  }
  const exit_code code = work(report);
  if (keeper) count = keeper->finish();
  if (count) {
    print_error(io, concat({"findings kept in ", keys.project, ": ", std::to_string(*count)}));
    return code;
  }
  print_error(io, concat({"findings were not kept: ", count.error().text}));
  return code == exit_code::done ? exit_code::some_rejected : code;
}

}  // namespace troupe::cli
