#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace troupe::classifier {

/// Counts which names a classifier gives to the flows of each label. An abstention is the empty name.
class confusion_matrix {
 public:
  using cell_map =
      std::map<std::pair<std::string, std::string>, std::uint64_t>;  // by label and name

  struct scores {
    std::uint64_t flows = 0;  // that have the label
    std::uint64_t named = 0;  // that were given it
    std::uint64_t right = 0;

    [[nodiscard]] std::optional<double> precision() const { return fraction_of(named); }
    [[nodiscard]] std::optional<double> recall() const { return fraction_of(flows); }

   private:
    [[nodiscard]] std::optional<double> fraction_of(std::uint64_t all) const {
      return all == 0 ? std::nullopt
                      : std::optional(static_cast<double>(right) / static_cast<double>(all));
    }
  };

  void add(const std::string& label, const std::string& name) {
    ++cells_[{label, name}];
    for (scores* counts : {&labels_[label], &total_}) {
      ++counts->flows;
      counts->right += name == label ? 1U : 0U;
    }
    if (name.empty()) return;
    ++labels_[name].named;
    ++total_.named;
  }

  [[nodiscard]] const cell_map& cells() const noexcept { return cells_; }
  [[nodiscard]] std::uint64_t count(const std::string& label, const std::string& name) const {
    const auto found = cells_.find({label, name});
    return found == cells_.end() ? 0 : found->second;
  }
  /// All labels and names.
  [[nodiscard]] const std::map<std::string, scores>& labels() const noexcept { return labels_; }
  [[nodiscard]] scores of(const std::string& label) const {
    const auto found = labels_.find(label);
    return found == labels_.end() ? scores{} : found->second;
  }
  [[nodiscard]] const scores& total() const noexcept { return total_; }

 private:
  cell_map cells_;
  std::map<std::string, scores> labels_;
  scores total_;
};

}  // namespace troupe::classifier
