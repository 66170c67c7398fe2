#pragma once

#include <troupe/published.hpp>

#include <mutex>

#include "actors/modules/learning/insights.hpp"
#include "runtime/modules/learning/workspace.hpp"

namespace troupe::learning {

/// `hidden` findings are open ones that a threshold holds back. `all` is all but the archive.
inline constexpr std::array finding_states{"all", "open", "hidden", "judged", "archived"};

struct list_query {
  std::string project = {};  // Empty stands for all.
  std::string state = "all";
  std::string group = {};
  std::size_t offset = 0;
  std::size_t limit = 20;
  project_limit projects = {};
};

struct shown_finding {
  finding_row row = {};
  std::string_view state = {};
  double score = 0;
  double confidence = 0;  // calibrated
  std::size_t group_size = 0;
  std::string reason = {};
};

struct finding_page {
  std::size_t total = 0;
  std::optional<std::size_t> next_offset = {};
  std::vector<shown_finding> findings = {};
};

struct finding_details {
  shown_finding shown;
  std::vector<finding_feedback> feedback;
};

enum class document_kind : std::uint8_t { precision, insights, patterns };

struct project_ranking;

/// What people read: ranked pages and documents. They are cached under the revisions of their projects,
/// which each call reads from the store, so a change by any process shows at once. Thread-safe.
class views {
 public:
  explicit views(const workspace& team);

  [[nodiscard]] result<finding_page> page(const list_query& query);
  [[nodiscard]] result<std::string> page_json(const list_query& query);
  [[nodiscard]] result<finding_details> details(std::int64_t id);
  /// Only the row and the feedback, which need no ranking.
  [[nodiscard]] result<finding_details> unranked_details(std::int64_t id) const;
  /// An empty project stands for all whose gate is open.
  [[nodiscard]] result<std::string> document(document_kind kind, const std::string& project,
                                             bool as_json, const project_limit& limit = {});
  /// Puts a document into the store in both forms, where other processes find it.
  [[nodiscard]] error publish(document_kind kind, const std::string& project);
  /// These are not cached.
  [[nodiscard]] result<insights> figures(const std::vector<project_row>& projects) const;
  [[nodiscard]] result<std::string> latest_reports(const std::string& project,
                                                   const project_limit& limit = {}) const;
  /// Like `workspace::projects`, but their tallies can be read.
  [[nodiscard]] result<std::vector<project_row>> ready_projects(const std::string& name,
                                                                const project_limit& limit = {});
  void clear();

 private:
  struct both_forms {
    std::string text;
    std::string json;
  };
  struct stamped_text {
    std::string stamp;
    std::string text;
  };
  using text_map = std::map<std::string, std::shared_ptr<const stamped_text>>;  // by name
  using shared_ranking = std::shared_ptr<const project_ranking>;

  [[nodiscard]] result<shared_ranking> ranking_of(const project_row& project,
                                                  std::string_view state);
  [[nodiscard]] result<both_forms> compute(document_kind kind,
                                           const std::vector<project_row>& projects) const;
  [[nodiscard]] result<std::string> load(document_kind kind,
                                         const std::vector<project_row>& projects,
                                         bool as_json) const;
  [[nodiscard]] std::string stamp_of(const std::vector<project_row>& projects,
                                     std::int64_t period_ms) const;
  [[nodiscard]] result<std::string> cached(const std::string& name, const std::string& stamp,
                                           const std::function<result<std::string>()>& make);

  const workspace& team_;
  const durable_store reader_;  // Long reads hold up neither writes nor what is cached.
  const workspace revisions_;   // only for reading the projects
  // Locks, because `learning_handle::queue` and commands without a node compute on the thread of the caller.
  std::mutex repair_lock_;   // Many requests cause only one repair,
  std::mutex ranking_lock_;  // and only one ranking.
  std::map<std::string, shared_ranking> rankings_;
  published<text_map> texts_;
};

}  // namespace troupe::learning
