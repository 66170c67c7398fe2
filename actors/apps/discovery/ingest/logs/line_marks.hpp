#pragma once

#include <array>
#include <map>

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Reads the time stamps of a log. Times without a zone count as UTC, and times without a date go on after
/// midnight.
class time_reader {
 public:
  /// Removes the time stamp from the line and returns it in seconds.
  std::optional<double> take(std::string& line);
  /// Whether the latest clock that was taken names no zone. A count of seconds needs none.
  [[nodiscard]] bool lacks_zone() const { return lacks_zone_; }

 private:
  bool lacks_zone_ = false;
  std::string previous_date_;
  double previous_seconds_ = 0;
  double day_offset_ = 0;
};

/// Reads the marks of direction in a log: words such as Tx and Rx, arrows, or "sender -> receiver". What the
/// author of the log sends goes to the server. Of two named parties, the first sender is the client.
class direction_reader {
 public:
  /// Chooses the kind of mark that shows both directions most often in these texts.
  explicit direction_reader(sample_lines texts);

  /// Takes the texts for the names of the senders, if each is one of two words and these take turns.
  void learn_senders(sample_lines texts);

  /// Sets the direction and the flow of the record, if the text has a mark.
  void read(std::string_view text, log_record& record);
  /// Returns the first marks that were read, such as "Tx/Rx".
  [[nodiscard]] std::string description() const;

 private:
  std::size_t kind_ = 0;
  bool names_parties_ = false;
  std::vector<std::string> senders_;  // none, or the client and the server
  std::map<std::string, std::string> client_by_flow_;
  std::array<std::string, 2> first_marks_;
};

/// Returns the direction of a text that is nothing but a mark, such as "in", "request" or "<-". With
/// `must_be_unmistakable`, only words such as "rx" and "sent" count, and not "read" or "notify".
[[nodiscard]] std::optional<direction> direction_of_mark(std::string_view text,
                                                         bool must_be_unmistakable);

/// Returns how many texts have a mark for each direction.
[[nodiscard]] std::array<std::size_t, 2> count_directions(direction_reader marks,
                                                          sample_lines texts);

/// Returns the text's only word, unless that is a level of logging, a state or an interface.
[[nodiscard]] std::string sender_in(std::string_view text);

[[nodiscard]] bool is_blank_or_comment(std::string_view line);

/// Returns the line without a comment at its end, which begins with " # " or " //".
[[nodiscard]] std::string_view without_comment(std::string_view line);

/// Returns the text before `part`, which must lie within `line`.
[[nodiscard]] inline std::string_view text_before(std::string_view line, std::string_view part) {
  return {line.data(), part.data()};
}

/// Returns the part of `line` that `time_reader` has taken out of its copy `rest`.
[[nodiscard]] std::string_view removed_part(std::string_view line, std::string_view rest);

/// Returns the text around bytes in which their direction may stand.
[[nodiscard]] std::string direction_text(std::string_view before, std::string_view after);
/// The same for `data` within a line that still has its time stamp.
[[nodiscard]] std::string marks_beside(std::string_view line, std::string_view data);

/// Returns a hash of the words around bytes, which is never 0.
[[nodiscard]] std::size_t wording_of(std::string_view before, std::string_view after);

/// The pattern of a unit behind a number, which makes it a reading and no byte.
inline constexpr const char* unit_pattern =
    R"( ?(?:\xc2?\xb0|%(?:$|[\s,;)])|(?:[Dd]eg(?:rees?|C|F)?|[Cc]elsius|[Gg]rad|dBm?|m[VAWs]|k?Wh|kW|k?Hz|hPa|rpm|ppm|lux|[Vv]olts?|[Ww]atts?|amps?|percent|sec(?:onds?|s)?|min(?:utes?)?|[Bb]ytes?|[Bb]its?)(?:$|[^\w=])))";

[[nodiscard]] bool begins_with_unit(std::string_view text);

/// Returns the seconds of the unit that a heading such as "time [ms]" or a cell such as "12ms" names, or 0.
[[nodiscard]] double time_unit_in(std::string_view text);
[[nodiscard]] double seconds_of(tables::time_unit unit);

}  // namespace troupe::logs
