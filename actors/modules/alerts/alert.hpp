#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::alerts {

/// Since 1970, by the clock of the store, which all nodes share.
using store_time = std::chrono::milliseconds;
using label_map = std::map<std::string, std::string>;

enum class alert_severity : std::uint8_t { info, warning, error, critical };
inline constexpr std::array all_severities{alert_severity::info, alert_severity::warning,
                                           alert_severity::error, alert_severity::critical};
[[nodiscard]] std::string_view to_string(alert_severity severity) noexcept;

inline constexpr std::size_t max_labels = 4;
inline constexpr std::size_t max_label_bytes = 128;
inline constexpr std::size_t max_text_bytes = 500;

/// What one rule says about one set of labels. It carries what the ledger needs of its rule, so nodes
/// whose rules differ during an upgrade still agree on it. All its texts have passed `bounded_text`.
struct alert {
  std::string rule = {};
  alert_severity severity = alert_severity::warning;
  label_map labels = {};
  std::string group = {};
  std::vector<std::string> inhibited_by = {};
  std::string summary = {};  // of the rule
  std::string detail = {};   // what was measured
  bool is_firing = false;    // Otherwise it is pending.
  bool is_resolved_by_person = false;
  // The ledger sets the others.
  std::vector<std::string> nodes = {};
  store_time since{0};
  store_time ended{0};  // 0 while it lasts

  /// Its identity on every node: a hash of the rule, the severity and the labels.
  [[nodiscard]] std::string key() const;
  [[nodiscard]] bool has_ended() const noexcept { return ended.count() != 0; }
};

/// `service=pricing, zone=a`
[[nodiscard]] std::string labels_text(const label_map& labels);

/// Whether Prometheus allows this name of a label, and Troupe does not add it itself.
[[nodiscard]] bool is_free_label(std::string_view name);

/// Returns 16 hexadecimal digits.
[[nodiscard]] std::string hash_text(std::string_view text);

/// Returns one line of valid UTF-8 with at most `max_bytes`, which must be 3 or more.
[[nodiscard]] std::string bounded_text(std::string_view raw,
                                       std::size_t max_bytes = max_text_bytes);

/// The same for the value of a label. Long values that differ stay different.
[[nodiscard]] std::string bounded_label(std::string_view raw);

/// In `pattern`, a star stands for any text.
[[nodiscard]] bool matches_pattern(std::string_view pattern, std::string_view text) noexcept;

}  // namespace troupe::alerts
