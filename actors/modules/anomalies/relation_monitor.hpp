#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "actors/modules/anomalies/anomaly.hpp"

namespace troupe::anomalies {

/// Learns which series of a group move together, and reports when two of them stop doing so although
/// each may stay in its own range. For each pair it keeps a running regression, of about 160 bytes.
class relation_monitor {
 public:
  static constexpr std::size_t max_series = 64;

  /// Throws `std::invalid_argument` for more than `max_series` names.
  explicit relation_monitor(std::vector<std::string> names);
  relation_monitor(relation_monitor&&) noexcept;
  relation_monitor& operator=(relation_monitor&&) noexcept;
  ~relation_monitor();

  /// Takes one value for each name, which is NaN if it is missing; of a counter, pass the rate. Returns
  /// the relations that have just broken, at most one for each series.
  [[nodiscard]] std::vector<anomaly> push(moment time, std::span<const double> values);

  [[nodiscard]] std::string save() const;
  /// For other names than were saved, the monitor begins anew. The error is `bad_input` for bytes that
  /// are damaged or of another version.
  [[nodiscard]] static result<relation_monitor> load(std::vector<std::string> names,
                                                     std::string_view bytes);

 private:
  struct pair;
  std::vector<std::string> names_;
  std::vector<pair> pairs_;
};

}  // namespace troupe::anomalies
