#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace troupe::ingest {

/// Decides which topics of MQTT within one group are groups of their own. Some clients put the id of each message
/// into its topic. So topics that never recur, and differ only in one level with digits, share the layer that has
/// "+" for this level. All names are those of layers: "MQTT site/17/status".
class topic_table {
 public:
  static constexpr std::size_t max_topics = 64;
  /// Fewer topics may as well be those of several devices that sent once.
  static constexpr std::size_t min_ids = 8;

  /// Returns the layer for a topic that is new in its connection. It is another one beyond the limit of topics.
  [[nodiscard]] std::string admit(std::string_view layer);
  /// Records that a connection has a second message in a layer.
  void add_repeat(std::string_view layer);
  /// Returns the layer that the messages of an admitted one belong to, once all were seen.
  [[nodiscard]] std::string settled(std::string_view layer) const;

 private:
  /// Returns the layer with "+" for its id, or an empty text.
  [[nodiscard]] std::string without_id(std::string_view layer) const;

  std::map<std::string, bool, std::less<>> recurs_;   // for the admitted topics
  std::map<std::string, std::size_t> single_topics_;  // by pattern, those that do not recur
  std::set<std::string> used_patterns_;               // that `admit` has returned
};

}  // namespace troupe::ingest
