#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::cli {

/// How a report looks on the user's terminal.
struct style {
  bool colour = false;
  bool unicode = true;     // may use characters beyond ASCII
  std::size_t width = 80;  // in columns; at least 60
  bool show_all = false;   // --full: tables are not shortened
  bool explain = false;    // --explain: evidence and confidences are shown
};

/// The meaning of a piece of text. `paint` chooses the colour for it.
enum class ink : std::uint8_t { plain, dim, strong, heading, good, doubtful, bad };

/// Returns the text in the colour of its meaning, or unchanged if the style has no colours.
[[nodiscard]] std::string paint(const style& style, ink meaning, std::string_view text);

/// Returns the text in the colour for field number `index` of a message. Neighbours differ.
[[nodiscard]] std::string paint_field(const style& style, std::size_t index, std::string_view text);

/// Returns good, doubtful or bad for a ratio or confidence between 0 and 1.
[[nodiscard]] ink score_ink(double score) noexcept;

/// Returns `unicode` or `ascii`, depending on what the terminal can show.
[[nodiscard]] std::string_view symbol(const style& style, std::string_view unicode,
                                      std::string_view ascii) noexcept;

/// Returns a bar of `width` columns that is filled to `ratio` (0 to 1). The rest is spaces.
[[nodiscard]] std::string bar(const style& style, double ratio, std::size_t width);

}  // namespace troupe::cli
