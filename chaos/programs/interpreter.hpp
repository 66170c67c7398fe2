#pragma once

#include <troupe/pipeline_inlet.hpp>
#include <troupe/topic.hpp>

#include "chaos/programs/work_book.hpp"

namespace troupe::chaos::programs {

/// An empty key stands for the whole service.
[[nodiscard]] service<Work, Applied> handle_for(const service<Work, Applied>& all,
                                                const std::string& key);

/// What the nodes and the callers of a run share.
struct run_state {
  const program& played;
  work_book book;
  std::set<const trouble_plan*> active_troubles = {};
  // By node and service, of the latest start that had them.
  std::map<std::pair<std::string, std::size_t>, service<Work, Applied>> local_keys = {};

  /// The trouble whose caller has caused the request, if the request is its target. Else null.
  [[nodiscard]] const trouble_plan* flaw_of(const Work& work) const;
  /// Empty for a service without keys. An awaited operation has keys of its own, so that no keys wait for each other.
  [[nodiscard]] std::string key_of(const Work& work) const;
};

/// Executes the operations for all workers of one start of a node.
class interpreter {
 public:
  /// `lacking` is the deploy whose smaller release this is, or null.
  interpreter(run_state& run, std::string node, const trouble_plan* lacking)
      : run_(run), node_(std::move(node)), lacking_(lacking) {}

  /// The handles of the node. Workers use them only after its start.
  std::map<std::size_t, cluster_service<Work, Applied>> services;
  std::map<std::size_t, pipeline_inlet<std::vector<Work>>> inlets;  // by operation
  std::map<bool, topic<Work>> topics;                               // by whether they are stored

  [[nodiscard]] const operation& operation_of(const Work& work) const {
    return run_.played.operations.at(work.operation());
  }
  [[nodiscard]] bool lacks(release_change change, std::size_t service) const;

  // A handler calls these three in turn, and ends at the first error.

  /// Throws if the request is one that does.
  [[nodiscard]] error begin(const Work& work) const;
  /// The calls to wait for.
  [[nodiscard]] std::vector<std::pair<service<Work, Applied>, Work>> calls_of(
      const Work& work) const;
  /// The trouble `slow` delays a batch once. Once for each member, it would last far beyond its stated end.
  [[nodiscard]] error finish(const Work& work, const call_context& context,
                             std::size_t batch_size) const;

 private:
  [[nodiscard]] std::vector<Work> children_of(const Work& work) const;
  [[nodiscard]] const trouble_plan* active(trouble_kind kind, const Work& work) const;
  [[nodiscard]] error start(const Work& child, bool is_stored, const call_context& context) const;

  run_state& run_;
  const std::string node_;
  const trouble_plan* const lacking_;
};

}  // namespace troupe::chaos::programs
