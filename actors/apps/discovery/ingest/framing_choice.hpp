// What logs, recordings and TCP streams share around the search for frames: a rule for each direction, the
// value of --framing, and what the report says about the result.
#pragma once

#include <array>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

namespace troupe::ingest {

/// For the client and for the server. The pieces of a sender without a rule stay as they are.
using sender_rules = std::array<std::optional<frames::framing>, 2>;

/// Reads the value of --framing: one rule, or "c2s:RULE s2c:RULE", of which one may be missing. An empty text
/// has no rules. The error is `bad_config`, and begins with the name of the option.
[[nodiscard]] result<sender_rules> parse_sender_rules(std::string_view text);

/// For the client and for the server: the bytes in frames, less those that fit none. Padding counts as neither.
using frame_surplus = std::array<std::int64_t, 2>;

/// A stated rule is meant for some of many groups, so it only cuts a direction of which it explains half the bytes.
/// Removes the rules of the others, and returns a note for each.
[[nodiscard]] std::vector<std::string> drop_unfit_rules(sender_rules& stated,
                                                        const frame_surplus& surplus_bytes);

/// What one direction of all flows sent first.
struct sender_sample {
  std::vector<frames::stream_sample> streams = {};
  frames::search_options options = {};
};

using sender_samples = std::array<sender_sample, 2>;

struct framing_choice {
  sender_rules rules = {};
  std::array<frames::finding, 2> findings = {};

  /// Returns the value of --framing that gives these rules; empty if there is none.
  [[nodiscard]] std::string text() const;
  /// Returns for example "the start mark a5 5a and SUM-8".
  [[nodiscard]] std::string description() const;
  /// Returns why the frames may be wrong; empty if there is no doubt. The search sees only the beginning of the
  /// input, so `flaws` and `bytes` are those of all that was cut.
  [[nodiscard]] std::string doubt(std::uint64_t flaws = 0, std::uint64_t bytes = 0) const;
};

/// Takes the stated rules if there are any, and otherwise searches for them.
[[nodiscard]] framing_choice choose_framing(const sender_samples& samples,
                                            const sender_rules& stated);

/// Adds a warning, and the note that shows it.
void add_warning(ingest_report& report, std::string warning);

/// Returns "--framing TEXT", with quotes if a shell needs them.
[[nodiscard]] std::string framing_option(const framing& rule);

/// Completes `rule` after all bytes were cut, of which `used_bytes` are in messages. Returns a warning if there
/// is a doubt or much was skipped, and otherwise an empty text.
[[nodiscard]] std::string settle_framing(framing& rule, std::uint64_t used_bytes,
                                         std::string doubt);

}  // namespace troupe::ingest
