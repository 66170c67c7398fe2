#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::anomalies {

/// How the evidence of the members becomes one number.
enum class vote : std::uint8_t {
  weighted,   // the strongest signals count
  majority,   // more than half of the members must also see something
  consensus,  // all must
};

/// Who may raise an alarm: the statistics, the ensemble, either of them, or only both together.
enum class mode : std::uint8_t { statistics, ensemble, either, both };

enum class series_kind : std::uint8_t {
  gauge,
  counter,    // a running total that may start again at zero; its rate is watched
  automatic,  // a counter if its first points look like one, and otherwise a gauge
};

inline constexpr std::array all_votes{vote::weighted, vote::majority, vote::consensus};
inline constexpr std::array all_modes{mode::statistics, mode::ensemble, mode::either, mode::both};
inline constexpr std::array all_series_kinds{series_kind::gauge, series_kind::counter,
                                             series_kind::automatic};

[[nodiscard]] std::string_view to_string(vote rule) noexcept;
[[nodiscard]] std::string_view to_string(mode voters) noexcept;
[[nodiscard]] std::string_view to_string(series_kind kind) noexcept;

inline constexpr double min_sensitivity = 0.1;
inline constexpr double max_sensitivity = 10;

/// Which departures from the expected value are worth an alarm. By default all are.
struct relevance {
  enum class direction : std::uint8_t { up, down, both };

  direction harmful = direction::both;
  double min_departure = 0;  // in the unit of the series
  double min_factor = 1;     // between the two values, for series that are never negative

  [[nodiscard]] bool includes(double value, double expected) const noexcept;
};

struct detector_options {
  series_kind kind = series_kind::gauge;
  vote rule = vote::weighted;
  mode voters = mode::either;
  double sensitivity = 1;  // 2 alarms on half of the evidence
  relevance relevant = {};

  /// The default needs only the signals that have helped on labelled series. Every other vote and mode
  /// compares members, and so needs them all.
  [[nodiscard]] bool needs_all_signals() const noexcept {
    return rule != vote::weighted || voters != mode::either;
  }
};

}  // namespace troupe::anomalies
