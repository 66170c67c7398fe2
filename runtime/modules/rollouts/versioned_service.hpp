#pragma once

#include <troupe/log.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/modules/rollouts/judge.hpp"
#include "runtime/modules/rollouts/split_router.hpp"
#include "runtime/modules/rollouts/unused_series.hpp"
#include "runtime/shared/file_sets/served_versions.hpp"

namespace troupe::rollouts {

using awaited_start = std::shared_ptr<const awaited_value<error>>;

/// Where a version is stored that the program has not added.
enum class version_origin : std::uint8_t { registry, code };

/// The versions of one service on this node. It brings their branches to what the plan wants, one step at
/// each `apply`, and never blocks. Not thread-safe.
///
///   stored --> loaded --> started --> warmed --> ready --> drained --> stopped --> stored
class versioned_service {
 public:
  struct dependencies {
    std::shared_ptr<hosted_service> service;
    std::shared_ptr<const thread_clock> clock;
    logger log;
    std::uint64_t seed = 0;
    unused_series* series = nullptr;
  };
  struct surroundings {
    time_point now;
    bool keeps_previous = false;
    counting_nodes counting = {};
  };

  explicit versioned_service(dependencies deps);

  /// Until then, calls go straight to the first version and cost nothing here.
  void begin_use();
  [[nodiscard]] bool is_in_use() const noexcept { return is_in_use_; }

  /// These two throw std::invalid_argument, see `group`. `add` returns the version's `start_time`.
  duration add(service_definition definition);
  void remove(const std::string& version, const plan& current);
  [[nodiscard]] bool is_ending(const std::string& version) const {
    return versions_.contains(version) && versions_.at(version).is_removed;
  }
  /// Unloads all versions, because the service is gone.
  void retire();
  void release();
  [[nodiscard]] bool has_branches() const;

  void set_models(const std::map<std::string, stored_version>& models);
  /// The same for `code_source`. A version that is loaded stays, whatever becomes of its file.
  void set_code(std::map<std::string, stored_version> files);
  /// Ends the code of this name, because the program wants to add such a version.
  void displace_code(const std::string& version);
  [[nodiscard]] std::vector<std::string> to_load(version_origin origin) const;
  [[nodiscard]] bool is_loaded(const std::string& version) const {
    return versions_.contains(version) && versions_.at(version).definition;
  }
  [[nodiscard]] bool is_ready(const std::string& version) const {
    return versions_.contains(version) && versions_.at(version).main.slot;
  }
  /// See `version_source_handle::check_version`.
  [[nodiscard]] error check_model(const std::string& version, const loaded_model& loaded) const;
  void provide(const std::string& version, result<loaded_model> loaded, time_point now);

  // See `served_versions` for these.
  void describe(const std::string& version, const std::map<std::string, std::string>& contents) {
    if (versions_.contains(version)) versions_.at(version).contents = contents;
  }
  void note_files(const std::string& version, const detail::version_files& files) {
    if (versions_.contains(version)) versions_.at(version).files = files;
  }
  void watch_contents(const detail::content_watcher& watcher) { content_watcher_ = watcher; }
  void note_data_origin(const std::string& version, const std::string& origin) {
    if (versions_.contains(version)) versions_.at(version).data_origin = origin;
  }
  void watch_first(const std::function<std::string()>& warning) { first_warning_ = warning; }
  void defer_first(service_definition definition);
  void note_sources_added() { deferred_->has_sources = true; }
  [[nodiscard]] error check_any_serves() const;
  void replace_first(const std::string& version);

  void apply(const plan& current, const surroundings& node);
  /// What a branch waits for in its start; null if none does.
  [[nodiscard]] awaited_start awaited() const;

  [[nodiscard]] service_report report() const;
  /// The version that answers here: the active one, unless there is a `problem`.
  [[nodiscard]] const std::string& serving() const noexcept { return serving_; }
  /// Why the active version does not serve here; empty if it does.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  [[nodiscard]] std::map<std::string, model_size> sizes() const;
  void set_own_size(model_size size) { versions_.at(first_).size = size; }
  [[nodiscard]] const std::shared_ptr<hosted_service>& hosted() const { return deps_.service; }
  [[nodiscard]] const std::shared_ptr<split_router>& router() const noexcept { return router_; }

 private:
  struct branch {
    std::shared_ptr<const service_version> workers = {};
    awaited_start warmed = {};
    slot_ptr slot = {};  // once it is ready
    bool is_wanted = false;
    std::shared_ptr<const service_version> stopping = {};
    std::string failure = {};
    time_point failed = {};

    [[nodiscard]] bool is_down() const noexcept { return !workers && !stopping; }
    [[nodiscard]] bool serves() const noexcept { return slot && is_wanted; }
  };
  struct entry {
    std::optional<service_definition> definition = {};  // A model has it while it is loaded.
    std::optional<stored_version> model = {};           // also of code
    version_origin origin = version_origin::registry;
    std::optional<model_size> size = {};
    branch main = {};
    branch shadow = {};
    bool is_removed = false;
    bool is_offered = false;  // to the other nodes of a cluster
    time_point called_until = {};
    std::map<std::string, std::string> contents = {};  // as in `version_report`
    detail::version_files files = {};
    std::string data_origin = {};              // the version that has brought its data
    std::optional<time_point> last_busy = {};  // until its breaker was reset
  };
  struct deferred_first {
    slot_ptr stand_ins;
    bool has_sources = false;
  };

  [[nodiscard]] const std::string& name() const { return deps_.service->name(); }
  [[nodiscard]] result<service_definition> completed_model(const std::string& version,
                                                           service_definition workers) const;
  void follow_code();
  /// Why the registry does not admit the version, or the data that it has inherited; empty if it does.
  [[nodiscard]] std::string rejection_of(const entry& target) const;
  [[nodiscard]] bool needs_fallback(const plan& current) const;
  [[nodiscard]] slot_ptr last_resort() const;
  [[nodiscard]] slot_ptr make_slot(const std::string& version, const entry& loaded,
                                   std::shared_ptr<const service_version> workers) const;
  [[nodiscard]] slot_ptr with_series(version_slot slot) const;
  void choose_wanted(const std::string& version, entry& target, const plan& current,
                     const surroundings& node) const;
  void begin(const std::string& version, entry& target, bool is_shadow, time_point now);
  void raise(const std::string& version, entry& target, bool is_shadow, time_point now);
  void lower(entry& target, bool is_shadow, time_point now);
  void fail(const std::string& version, branch& failed, const std::string& reason,
            time_point now) const;
  void offer(const std::string& version, entry& target, time_point now) const;
  void reset_idle_breaker(const std::string& version, entry& target, const plan& current,
                          time_point now) const;
  void announce_contents(const version_routes& routes);
  void add_remote_versions(version_routes& routes);
  [[nodiscard]] version_routes routes_for(const plan& current);

  dependencies deps_;
  std::string first_;
  std::function<std::string()> first_warning_ = [] { return std::string(); };
  detail::content_watcher content_watcher_;
  std::vector<detail::loaded_content> announced_;
  std::optional<deferred_first> deferred_;
  std::shared_ptr<split_router> router_;
  std::map<std::string, entry> versions_;
  std::map<std::string, slot_ptr> remote_;
  std::optional<std::map<std::string, stored_version>> code_;  // once there has been some
  std::map<std::string, stored_version> models_;
  std::set<std::string> added_names_;  // by the program
  bool is_in_use_ = false;
  std::string serving_;
  std::string problem_;
};

}  // namespace troupe::rollouts
