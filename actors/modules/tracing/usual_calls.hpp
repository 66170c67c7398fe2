#pragma once

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "actors/modules/tracing/trace_tree.hpp"

namespace troupe::tracing {

/// What a span's own time is spent on.
enum class site_kind : std::uint8_t {
  work,         // of its service
  queue,        // of its service
  link,         // between a caller and its callee; also in the callee if that has left no span
  work_or_link  // A caller without a span for the call does not tell the two apart.
};

/// A service in one process. The node is empty if it is not known.
struct instance {
  std::string_view service = {};
  std::string_view node = {};

  friend auto operator<=>(const instance&, const instance&) = default;
};

/// Where a span's own time is spent, or where it fails.
struct site {
  site_kind kind = site_kind::work;
  instance at = {};      // of a link, the callee
  instance caller = {};  // empty unless it is a link
  std::string_view version = {};

  [[nodiscard]] bool is_link() const { return kind >= site_kind::link; }
  /// Without nodes and version.
  [[nodiscard]] site of_services() const { return {kind, {at.service}, {caller.service}}; }
  friend auto operator<=>(const site&, const site&) = default;
};

/// Fewer calls in a baseline say nothing about what is normal.
inline constexpr std::size_t min_healthy_calls = 3;

/// The host and port that a client's span has called, by the present and the former semantic conventions. May be empty.
[[nodiscard]] std::string called_address(const span& each);

/// What the operations of a system usually do: how long they take, and whom they call. The times are low quantiles, so
/// that a fault may last for most of the time that the traces cover. The texts that it returns live as long as it does.
class usual_calls {
 public:
  /// All times are 0 for an operation that has never succeeded.
  struct expectation {
    site where;
    site failing_at = {};  // It differs for a span that calls another process and is no client's.
    duration usual{0};     // of the span's own time
    duration fast{0};
    bool lacks_callee = false;  // Its callee has spans in other traces, but none here.
    bool has_baseline = false;  // Its operation has enough healthy calls.
  };

  /// The times of the `healthy` traces count where they are shorter.
  explicit usual_calls(const trace_sequence& traces, const trace_sequence& healthy = {});
  usual_calls(const usual_calls&) = delete;
  usual_calls& operator=(const usual_calls&) = delete;

  /// One for each span.
  [[nodiscard]] std::vector<expectation> of(const trace_tree& tree) const;

 private:
  class low_times {
   public:
    void add(duration time, double weight);
    /// Uses up the samples. Those of a later call can only lower the times.
    void finish();
    [[nodiscard]] const std::vector<std::pair<float, float>>& samples() const { return samples_; }
    [[nodiscard]] bool is_known() const { return is_known_; }

    duration usual{0};
    duration fast{0};
    bool has_baseline = false;

   private:
    std::vector<std::pair<float, float>> samples_;  // nanoseconds and weight
    bool is_known_ = false;
  };

  /// Whom the spans of an operation or an address have reached.
  struct callee_tally {
    void add(std::string_view service);
    [[nodiscard]] std::string_view single() const { return has_several ? "" : name; }

    std::string_view name = {};
    bool has_several = false;
  };

  struct habits {
    low_times own;
    low_times with_callee;  // the whole time of those that have reached one
    callee_tally callee;
    std::ptrdiff_t lead_of_calls = 0;  // spans with a callee minus those without
  };

  [[nodiscard]] habits& habits_of(const tree_span& each) const;
  [[nodiscard]] std::string_view absent_callee(const tree_span& each, const habits& known) const;
  [[nodiscard]] expectation expect(const trace_tree& tree, std::size_t index,
                                   std::string_view caller) const;
  void learn(const trace_tree& tree, std::size_t index);
  void pool_unique_names();
  void finish_times(std::size_t min_samples);

  // A trace that the constructor has not seen adds empty entries to these.
  mutable std::map<std::tuple<std::string_view, std::string, span_role>, habits> operations_;
  mutable std::unordered_map<const operation*, std::pair<std::string_view, habits*>> last_found_;
  mutable std::map<std::string, callee_tally, std::less<>> addresses_;
  std::set<std::string_view> programs_;
  // The names that do not repeat, by their service and by whether they call another.
  std::map<std::pair<std::string_view, bool>, low_times> pools_;
};

}  // namespace troupe::tracing
