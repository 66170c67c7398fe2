#include "runtime/modules/learning/retraining/stored_examples.hpp"

#include <troupe/support/text.hpp>

#include "actors/modules/models/minisign.hpp"

namespace troupe::retraining {
namespace {

using stored_row = std::vector<std::string>;

std::map<std::string, stored_row> labels_by_finding(store::sql_connection& snapshot,
                                                    const example_query& query) {
  std::map<std::string, stored_row> labels;
  snapshot.for_each_row(
      "SELECT finding_id, verdict, corrected_name FROM learning_examples "
      "JOIN learning_feedback USING (finding_id) WHERE model = $1",
      std::array{store::sql_value(query.model)}, [&](const stored_row& row) {
        training_feedback feedback{.corrected_name = row.at(2)};
        if (row[1] == "right" || row[1] == "wrong") feedback.is_right = row[1] == "right";
        labels[row[0]].push_back(query.trainer.label_of(feedback));
      });
  return labels;
}

// Two rules may report the same traffic, and two projects may have the same capture.
std::vector<std::string> ties_of(const std::string& group, const std::string& source,
                                 const std::string& target) {
  std::vector<std::string> ties{group};
  if (!source.empty()) ties.push_back(concat({"from ", source}));
  if (!target.empty()) ties.push_back(concat({"to ", target}));
  return ties;
}

}  // namespace

stored_examples read_examples(store::sql_connection& snapshot, const example_query& query) {
  std::map<std::string, stored_row> labels = labels_by_finding(snapshot, query);
  stored_examples out;
  std::size_t bytes = 0;
  const auto add = [&](stored_row& row) {
    labelled_example content{agreed_label(std::move(labels[row.at(0)])), std::move(row.at(1))};
    if (content.label.empty()) return;
    const std::string id =
        models::sha256_of(models::sha256_of(content.bytes) + content.label).substr(0, 16);
    out.present.insert(id);
    const bool is_open = query.gates.is_open(learning_part::retraining, row.at(2));
    out.has_open_project |= is_open;
    if (!is_open && !query.seen.contains(id)) return;
    bytes += content.bytes.size();
    if (out.usable.size() == query.max_examples || bytes > max_training_bytes ||
        !query.trainer.can_read(content.bytes)) {
      ++out.left_out;
      return;
    }
    out.usable.push_back({id, std::move(content), ties_of(row.at(3), row.at(4), row.at(5))});
  };
  snapshot.for_each_row(
      "SELECT id, bytes, project, group_key, source, target "
      "FROM learning_examples JOIN learning_findings ON id = finding_id WHERE model = $1 "
      "AND id IN (SELECT finding_id FROM learning_feedback) ORDER BY id DESC",
      std::array{store::sql_value(query.model)}, add);
  return out;
}

}  // namespace troupe::retraining
