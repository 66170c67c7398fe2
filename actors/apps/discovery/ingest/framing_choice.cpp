#include "actors/apps/discovery/ingest/framing_choice.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/frames/frame_doubts.hpp"

namespace troupe::ingest {
namespace {

constexpr std::array<std::string_view, 2> sender_prefixes{"c2s:", "s2c:"};

error bad_framing(std::string_view reason) {
  constexpr std::string_view option = "--framing: ";
  return {errc::bad_config, concat({reason.starts_with(option) ? "" : option, reason})};
}

bool changes_pieces(const frames::finding& found) { return found.rule && !found.rule->lines; }

// A constant request and the data behind it look like one frame with a long mark, whose checksum leaves out
// the request. Then the lines are the better reading.
bool joins_request_and_data(const frames::framing& rule, const sender_sample& sample) {
  if (!sample.options.pieces_may_be_frames || rule.starts.size() != 1 || !rule.checksum)
    return false;
  const std::string_view mark = rule.starts[0];
  std::string_view request;
  const frames::stream_sample& stream = sample.streams.front();
  std::size_t requests = 0;
  for (std::size_t begin = 0; const frames::stream_sample::piece& piece : stream.pieces) {
    const std::string_view bytes = std::string_view(stream.bytes).substr(begin, piece.end - begin);
    const bool is_unchecked = bytes.size() > 2 && bytes.size() <= rule.checksum->from &&
                              (mark.starts_with(bytes) || bytes.starts_with(mark));
    if (is_unchecked && request.empty()) request = bytes;
    if (is_unchecked && bytes == request) ++requests;
    begin = piece.end;
  }
  return requests * 4 >= stream.pieces.size();
}

frames::finding search(const sender_sample& sample) {
  if (sample.streams.empty() && sample.options.packet_fits.empty()) return {};
  frames::finding found = frames::find_framing(sample.streams, sample.options);
  if (!found.rule || !joins_request_and_data(*found.rule, sample)) return found;
  return {.rule = frames::framing{.lines = true}, .bytes = found.bytes};
}

std::array<frames::finding, 2> search_both(const sender_samples& samples) {
  std::array<frames::finding, 2> findings{search(samples[0]), search(samples[1])};
  // A side that sent little may not show a rule that the other side makes plain.
  for (std::size_t sender = 0; sender < 2; ++sender) {
    const std::optional<frames::framing>& other = findings[1 - sender].rule;
    const bool has_own = changes_pieces(findings[sender]) && !findings[sender].fit;
    if (!other || other->lines || findings[1 - sender].fit || samples[sender].streams.empty() ||
        has_own)
      continue;
    frames::finding borrowed = frames::evaluate_framing(samples[sender].streams, *other);
    if (borrowed.changed_frames == 0 || borrowed.skipped_bytes > 0 ||
        borrowed.checked_frames < borrowed.frames)
      continue;
    borrowed.rule = other;
    borrowed.doubt.clear();
    findings[sender] = std::move(borrowed);
  }
  return findings;
}

}  // namespace

result<sender_rules> parse_sender_rules(std::string_view text) {
  sender_rules rules;
  for (text = trimmed(text); !text.empty(); text = trimmed(text)) {
    std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(word.size());
    const auto* const prefix = std::ranges::find(sender_prefixes, word.substr(0, 4));
    const bool is_for_both = prefix == sender_prefixes.end();
    if (!is_for_both) word.remove_prefix(prefix->size());
    const result<frames::framing> rule = frames::parse_framing(word);
    if (!rule) return bad_framing(rule.error().text);
    for (std::size_t sender = 0; sender < 2; ++sender) {
      if (!is_for_both && prefix != &sender_prefixes[sender]) continue;
      if (rules[sender])
        return bad_framing(
            "a direction has two rules; join the parts of one with commas, or write "
            "'c2s:RULE s2c:RULE'");
      rules[sender] = *rule;
    }
  }
  return rules;
}

std::vector<std::string> drop_unfit_rules(sender_rules& stated,
                                          const frame_surplus& surplus_bytes) {
  std::vector<std::string> notes;
  for (std::size_t sender = 0; sender < 2; ++sender) {
    if (!stated[sender] || surplus_bytes[sender] >= 0) continue;
    stated[sender].reset();
    notes.push_back(concat({"--framing does not fit the messages ", sender == 0 ? "c2s" : "s2c",
                            ", which stay as they are"}));
  }
  return notes;
}

std::string framing_choice::text() const {
  std::vector<std::string> words;
  for (std::size_t sender = 0; sender < 2; ++sender) {
    const std::optional<frames::framing>& rule = rules[sender];
    if (!rule) continue;
    if (rule == rules[1 - sender] || findings[1 - sender].bytes == 0)
      return frames::to_string(*rule);
    words.push_back(concat({sender_prefixes[sender], frames::to_string(*rule)}));
  }
  return join(words, " ");
}

std::string framing_choice::description() const {
  std::vector<std::string> parts;
  for (const std::optional<frames::framing>& rule : rules)
    if (rule) parts.push_back(frames::describe(*rule));
  parts.erase(std::unique(parts.begin(), parts.end()), parts.end());
  return join(parts, ", and by ");
}

std::string framing_choice::doubt(std::uint64_t flaws, std::uint64_t bytes) const {
  flaws -= std::min<std::uint64_t>(flaws, findings[0].flaws + findings[1].flaws);
  bytes -= std::min<std::uint64_t>(bytes, findings[0].bytes + findings[1].bytes);
  std::string reason = findings[0].doubt.empty() ? findings[1].doubt : findings[0].doubt;
  for (std::size_t sender = 0; sender < 2; ++sender)
    if (reason.empty() && rules[sender] && changes_pieces(findings[sender]))
      reason = frames::doubt_behind_sample(findings[sender], flaws, bytes);
  return reason;
}

framing_choice choose_framing(const sender_samples& samples, const sender_rules& stated) {
  const bool is_stated = stated[0] || stated[1];
  framing_choice choice{.rules = stated};
  if (!is_stated) choice.findings = search_both(samples);
  for (std::size_t sender = 0; sender < 2; ++sender) {
    frames::finding& found = choice.findings[sender];
    if (changes_pieces(found)) choice.rules[sender] = found.rule;
    // What the user states is only doubted if it leaves bytes over, which `settle_framing` sees.
    if (found.bytes > 0) continue;
    for (const frames::stream_sample& stream : samples[sender].streams)
      found.bytes += stream.bytes.size();
  }
  return choice;
}

void add_warning(ingest_report& report, std::string warning) {
  report.notes.push_back(concat({"warning: ", warning}));
  report.warnings.push_back(std::move(warning));
}

std::string framing_option(const framing& rule) {
  const bool needs_quotes = rule.text.find_first_of(" |*;") != std::string::npos;
  const std::string_view quote = needs_quotes ? "'" : "";
  return concat({"--framing ", quote, rule.text, quote});
}

std::string settle_framing(framing& rule, std::uint64_t used_bytes, std::string doubt) {
  // Both are chosen by hand. A cut first and last frame and some noise stay below a tenth.
  constexpr double min_explained_ratio = 0.9;
  constexpr double confidence_in_doubt = 0.5;
  if (rule.skipped_bytes > 0)
    rule.explained_share =
        static_cast<double>(used_bytes) / static_cast<double>(used_bytes + rule.skipped_bytes);
  rule.confidence *= rule.explained_share * (doubt.empty() ? 1 : confidence_in_doubt);
  if (doubt.empty() && rule.explained_share < min_explained_ratio)
    doubt = concat({std::to_string(rule.skipped_bytes), " of ",
                    std::to_string(used_bytes + rule.skipped_bytes), " bytes fit no frame"});
  if (doubt.empty()) return {};
  return concat({"the frames are in doubt: ", doubt, "; --framing states how they are cut"});
}

}  // namespace troupe::ingest
