#pragma once

#include "actors/detection/base/feature.hpp"
#include "actors/detection/base/recent_table.hpp"
#include "actors/detection/features/count_window.hpp"

namespace troupe::detection {

/// Returns the last two labels, or three for a name such as "example.co.uk".
[[nodiscard]] std::string_view registered_domain(std::string_view name);

/// Sets the features of the group `domain`: what a client asked of a registered domain in an hour. Names
/// that a capture has cut, or that a flow log does not show, count for their resolver instead.
class domain_history {
 public:
  explicit domain_history(std::size_t capacity) : domains_(capacity), names_(capacity) {}

  void measure(const flow_record& record, feature_row& row);
  [[nodiscard]] std::uint64_t evicted() const { return domains_.evicted() + names_.evicted(); }

 private:
  struct counts {
    float questions = 0, names = 0, name_bytes = 0, typed_names = 0, data_names = 0, responses = 0,
          failures = 0;
  };

  [[nodiscard]] const counts* add_question(const flow_record& record, const feature_row& row);
  [[nodiscard]] const counts* add_unseen_questions(const flow_record& record);

  recent_table<count_window<counts, 3600>> domains_;
  recent_table<window_mark> names_;
};

}  // namespace troupe::detection
