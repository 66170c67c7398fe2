#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <set>

#include "actors/apps/discovery/ingest/frames/candidates.hpp"
#include "actors/apps/discovery/ingest/frames/checksum_scan.hpp"
#include "actors/apps/discovery/ingest/frames/cut_audit.hpp"
#include "actors/apps/discovery/ingest/frames/frame_check.hpp"
#include "actors/apps/discovery/ingest/frames/frame_doubts.hpp"
#include "actors/apps/discovery/ingest/frames/frame_edges.hpp"
#include "actors/apps/discovery/ingest/frames/line_guard.hpp"
#include "actors/apps/discovery/ingest/frames/sized_marks.hpp"

namespace troupe::frames {
namespace {

// What a rule rests on, the weakest first. A stronger kind wins whatever the score.
enum class support : std::uint8_t {
  none,
  recurrence,  // Some bytes recur. They could as well stand in the middle of the frames.
  prediction,  // A varying length, a type, a pause, a line end or full pieces say where frames end.
  packets,     // The packets of TCP end where the frames do.
  checksum,
};

struct rated_rule {
  trial cut;
  support kind = support::none;
  double score = 0;
  double evidence_bits = 0;
  std::optional<packet_fit> fit = {};
  mark_evidence marks = {};

  [[nodiscard]] bool beats(const std::optional<rated_rule>& other) const {
    if (!other) return true;
    if (outweighs(*other) || other->outweighs(*this)) return outweighs(*other);
    return std::pair(kind, score) > std::pair(other->kind, other->score);
  }

  // Sums hold for many short stretches of sparse data. Their number is nothing against a wide checksum that
  // explains far more bytes.
  [[nodiscard]] bool outweighs(const rated_rule& other) const {
    const double checked = cut.coverage() * ratio_of(cut.checked_frames(), cut.frames.size());
    return kind == support::checksum && checked > other.cut.coverage() + 0.25 &&
           cut.rule.checksum->algorithm.bits > 8;
  }
};

bool has_xor(const framing& rule) {
  return rule.checksum &&
         rule.checksum->algorithm.kind == checksum_relation::algorithm::exclusive_or;
}

// XOR holds for any four steps of a counter, and for frames of one size wherever they are cut.
bool has_only_xor(const trial& cut) {
  const framing& rule = cut.rule;
  const bool has_no_marks =
      rule.starts.empty() && rule.end.empty() && !rule.lines && rule.pause.count() == 0;
  return has_no_marks && cut.distinct_sizes() == 1 && has_xor(rule);
}

// Bytes that count up satisfy XOR all along. Then only many different frames that are nearly all right prove it.
bool is_xor_of_counting_bytes(const trial& cut, double evidence_bits) {
  return has_xor(cut.rule) && (evidence_bits < 32 || cut.damaged * 10 > cut.frames.size()) &&
         cut.has_checked_beginnings();
}

// Where noise stands between most frames anyway, bytes that the checksum does not need are noise too, unless they
// are a common mark or a length.
bool takes_noise(const trial& cut) {
  const framing& rule = cut.rule;
  if (rule.starts.size() == 1 || !rule.end.empty() || cut.gaps * 4 <= cut.frames.size())
    return false;
  const std::size_t from = rule.checksum->from;
  return (from > 0 && (!rule.length || rule.length->offset >= from)) ||
         cut.has_checked_beginnings();
}

// Decides between rules that explain the same, in frames. The preferred ones find their way back better after
// noise, and rely less on bytes that are only constant in the sample.
double preference(const trial& cut) {
  const framing& rule = cut.rule;
  double frames = mark_bytes(rule) == 2 ? 0.05 : -0.005 * static_cast<double>(mark_bytes(rule));
  if (rule.starts.size() == 1) frames += 1.5;
  if (rule.starts.size() > 1) frames -= 0.2;  // A later frame may be of another type.
  if (rule.lines || rule.pause.count() > 0) frames += 2.9;
  // Any small constant passes for the length of frames of one size.
  const bool is_mostly_bias =
      rule.length && cut.distinct_sizes() == 1 && 2 * rule.length->bias > std::ssize(cut.frames[0]);
  if (rule.length)
    frames += (is_mostly_bias ? 0.3 : 0.5) + 0.01 * static_cast<double>(rule.length->width);
  if (rule.size > 0) frames += 0.4;
  if (!rule.end.empty())
    frames += is_usual_end(rule) ? 0.1 * static_cast<double>(rule.end.size() + 1) : -0.2;
  if (rule.escape != escaping::none) frames -= 1.5;  // One chance byte is no escape.
  if (rule.checksum)
    frames -= 0.02 * (static_cast<double>(rule.checksum->trailing_bytes) -
                      static_cast<double>(rule.end.size()));
  return frames;
}

std::string doubt_about(const rated_rule& best, const trial_input& input) {
  const trial& cut = best.cut;
  if (cut.rule.lines) return {};
  if (std::string reason = misfit(cut); !reason.empty()) return reason;
  if (best.kind == support::recurrence) return "no checksum or length confirms where frames begin";
  if (best.marks.predicts_ends && !best.marks.doubt.empty()) return best.marks.doubt;
  if (best.kind != support::checksum && cut.rule.starts.size() > 1 && !best.marks.predicts_ends)
    return "no checksum or common mark confirms where frames begin";
  if (best.evidence_bits < 16) return "too few different frames confirm the framing";
  return doubt_about_ends(cut, input);
}

finding finding_of(const trial& cut, double evidence_bits, std::string doubt) {
  return {.rule = cut.rule,
          .frames = cut.frames.size(),
          .checked_frames = cut.checked_frames(),
          .changed_frames = cut.changed_frames(),
          .bytes = cut.frame_bytes + cut.skipped_bytes,
          .skipped_bytes = cut.skipped_bytes,
          .flaws = cut.gaps + cut.damaged,
          .chance_cuts = chance_cuts(cut),
          .evidence_bits = evidence_bits,
          .doubt = std::move(doubt),
          .ignores_pieces = cut.joined.size() >= 8 && cut.aligned * 2 < cut.frames.size()};
}

// No line or packet shows where the frames of such a stream begin.
finding stream_finding(rated_rule best, const trial_input& input) {
  if (std::optional<framing> rule = with_leading_bytes(best.cut, input))
    best.cut = trial(input, *std::move(rule));
  finding found = finding_of(best.cut, best.evidence_bits, doubt_about(best, input));
  found.may_be_shifted =
      found.doubt.empty() && !is_usual_end(best.cut.rule) && has_constant_edge(best.cut, input);
  if (found.may_be_shifted)
    found.doubt = "the constant bytes at the end of each frame may belong to the next";
  return found;
}

// A rule without a checksum whose frames may have one.
struct likely_rule {
  framing rule;
  double score = 0;
  std::size_t frames = 0;
};

// A cycle of requests and responses scores as well as its frames do, wherever it is cut. So the best rules take
// turns with those that cut most frames and have at least half of the best score.
std::vector<likely_rule> in_order_of_solving(std::vector<likely_rule> by_score) {
  std::ranges::stable_sort(by_score, std::greater(), &likely_rule::score);
  std::vector<likely_rule> by_frames = by_score;
  std::erase_if(by_frames,
                [&](const likely_rule& other) { return 2 * other.score < by_score[0].score; });
  std::ranges::stable_sort(by_frames, std::greater(), &likely_rule::frames);
  std::vector<likely_rule> rules;
  for (std::size_t i = 0; i < by_score.size(); ++i) {
    rules.push_back(by_score[i]);
    if (i < by_frames.size()) rules.push_back(by_frames[i]);
  }
  return rules;
}

// Tries rules and keeps the best.
class competition {
 public:
  competition(const trial_input& input, const search_options& options)
      : input_(input),
        lines_(input, options.pieces_may_be_frames),
        pieces_may_be_frames_(options.pieces_may_be_frames),
        ends_may_be_arbitrary_(options.ends_may_be_arbitrary) {}

  // A rule that explains more bytes wins, and then one that more packets confirm.
  void enter(const packet_fit& fit) {
    rated_rule rated{.cut = trial(input_, fit.rule),
                     .kind = support::packets,
                     .score = 1e9 * fit.explained_ratio + fit.confirmed_ratio,
                     .fit = fit};
    if (!rated.beats(by_packets_)) return;
    add_checksum(rated.cut);
    if (rated.beats(best_)) best_ = rated;
    by_packets_ = std::move(rated);
  }

  // Tries a rule as it is, and with the checksum that its frames have.
  void enter(const framing& rule) {
    trial cut(input_, rule);
    if (cut.frames.size() < 3 || cut.coverage() < 0.4) return;
    if (rule.checksum && rule.starts.empty() && cut.gaps > 0) add_types(cut);
    if (!rule.checksum && (rule.lines || !lines_.contain_marks_of(cut))) {
      add_checksum(cut);
      unchecked_.push_back(rule);
    }
    rate(std::move(cut));
  }

  // So many sets of marks are tried that a short checksum would hold for one of them.
  void enter_marks(const framing& rule) { rate(trial(input_, rule)); }

  // Solves for a checksum of any kind in the lines and in the likeliest frames, until no doubt is left.
  void enter_solved_checksums() {
    constexpr std::size_t max_solved_cuts = 6;
    // A checksum alone finds only short frames.
    const trial& lines = lines_.cut();
    const bool has_short_lines =
        lines.frame_bytes <= lines.frames.size() * frame_check::max_sought_bytes;
    if (pieces_may_be_frames_ && has_short_lines && enter_solved(lines, false)) return;
    std::vector<std::vector<std::string_view>> solved;
    std::size_t sure_frames = 0;
    for (const likely_rule& likely : in_order_of_solving(std::exchange(likely_, {}))) {
      // With another initial value, a CRC also holds over two frames. So a finer cut is still tried.
      if (likely.frames * 4 <= sure_frames * 5) continue;
      const trial cut(input_, likely.rule);
      if (std::ranges::count(solved, cut.frames) > 0) continue;
      // Without a rule, a recording has no messages at all.
      const bool is_thorough = !pieces_may_be_frames_ && solved.size() < 2;
      solved.push_back(cut.frames);
      if (enter_solved(cut, is_thorough)) sure_frames = outcome().checked_frames;
      if (solved.size() == max_solved_cuts) return;
    }
  }

  // Whether a search for frames without a mark could find more than there is.
  [[nodiscard]] bool is_open() const {
    if (best_ && best_->fit) return !is_plain(*best_->fit);
    if (!best_ || best_->kind != support::checksum) return true;
    const framing& rule = best_->cut.rule;
    const bool is_bounded = rule.length || !rule.end.empty();
    // A long mark that the checksum leaves out may be a frame by itself.
    return !is_bounded || rule.checksum->from > 4 ||
           best_->cut.skipped_bytes > best_->cut.edge_bytes;
  }

  [[nodiscard]] bool has_checksum() const { return best_ && best_->kind == support::checksum; }

  // Whether nothing so far explains the bytes.
  [[nodiscard]] bool is_lost() const {
    return !lines_.are_alike() &&
           (!best_ || best_->kind == support::recurrence || best_->cut.coverage() < 0.9);
  }

  [[nodiscard]] finding outcome() const {
    if (by_packets_ && !overrules_packets(*best_))
      return {.rule = by_packets_->cut.rule, .fit = by_packets_->fit};
    if (best_ && !pieces_may_be_frames_) return stream_finding(*best_, input_);
    if (best_ && lines_.are_changed_by(best_->cut))
      return finding_of(best_->cut, best_->evidence_bits, doubt_about(*best_, input_));
    std::string doubt;
    const std::optional<rated_rule>& rival = contesting_ ? contesting_ : rejected_;
    if (contesting_ ? !has_checksum() : !best_ && rejected_ && !lines_.are_alike())
      doubt = concat({"the bytes may have the framing ", to_string(rival->cut.rule)});
    finding plain = finding_of(lines_.cut(), lines_.likeness_bits(), std::move(doubt));
    if (best_) plain.checked_frames = best_->cut.checked_frames();
    if (pieces_may_be_frames_) return plain;
    return {.bytes = plain.bytes, .skipped_bytes = plain.bytes, .doubt = std::move(plain.doubt)};
  }

 private:
  static bool is_plain(const packet_fit& fit) { return fit.confirmed_ratio >= 0.9; }

  // A checksum is the stronger evidence, but a bare rule also cuts frames of megabytes, and those of both
  // directions. So it stays unless the checksum shows other frames.
  [[nodiscard]] bool overrules_packets(const rated_rule& best) const {
    if (best.kind != support::checksum || !lines_.are_changed_by(best.cut)) return false;
    const bool finds_more =
        best.cut.checked_frames() > by_packets_->cut.frames.size() && best.cut.gaps == 0;
    if (is_plain(*by_packets_->fit) && !finds_more) return false;
    return ends_may_be_arbitrary_ || doubt_about(best, input_).empty();
  }

  // The first bytes that the frames have help to find one between two stretches of noise.
  void add_types(const trial& cut) {
    constexpr std::size_t max_types = 8;
    std::set<std::string> types;
    for (const std::string_view frame : cut.frames) types.emplace(frame.substr(0, 1));
    if (types.size() > std::min(max_types, cut.frames.size() / 4) ||
        !(cut.rule.length || cut.rule.size > 0))
      return;
    framing rule = cut.rule;
    rule.starts.assign(types.begin(), types.end());
    rate(trial(input_, std::move(rule)));
  }

  // Returns whether a checksum leaves no doubt afterwards.
  bool enter_solved(const trial& cut, bool is_thorough) {
    framing rule = cut.rule;
    rule.checksum = solve_checksum(cut.frames, rule, is_thorough);
    if (!rule.checksum && std::exchange(rule.escape, usual_escape(rule)) != usual_escape(rule))
      rule.checksum = solve_checksum(cut.frames, rule, is_thorough);
    if (!rule.checksum) return false;
    const trial checked(input_, rule);
    rate(checked);
    if (!rule.lines || checked.damaged > 0) enter_algorithm(rule.checksum->algorithm);
    return has_checksum() && outcome().doubt.empty();
  }

  // Constant bytes let a checksum hold in frames that are shifted, so every rule gets its turn with it.
  void enter_algorithm(const checksum_relation& solved) {
    if (solved.bits < 8) return;
    algorithms_ = {running_checksum(solved, true)};
    checksums_.clear();
    for (const framing& rule : unchecked_) add_checksum(trial(input_, rule));
    if (!is_open()) return;
    for (const framing& rule : checked_candidates(input_.joined.bytes, algorithms_)) enter(rule);
  }

  void add_checksum(const trial& cut) {
    framing rule = cut.rule;
    for (const escaping escape : std::set{rule.escape, usual_escape(rule)}) {
      rule.escape = escape;
      rule.checksum = checksum_of(cut, rule);
      if (!rule.checksum) continue;
      rate(trial(input_, rule));
      // The marks may only be the most frequent types.
      if (rule.length && rule.end.empty() && (rule.starts.size() > 1 || cut.coverage() < 0.9))
        rate(trial(input_, {.length = rule.length, .checksum = rule.checksum}));
    }
  }

  // Many rules cut the same frames, and the search for their checksum is the slowest step.
  std::optional<checksum_field> checksum_of(const trial& cut, const framing& rule) {
    std::size_t hash = rule.end.size() * 4 + static_cast<std::size_t>(rule.escape) +
                       (mark_bytes(rule) > 4 ? 1024 * mark_bytes(rule) : 0);
    if (rule.length && rule.length->offset + rule.length->width > 4)
      hash += 65'536 * (rule.length->offset + rule.length->width);
    for (const std::string_view frame : cut.frames)
      hash = hash * 31 + std::hash<std::string_view>()(frame);
    const auto [known, is_new] = checksums_.try_emplace(hash);
    if (is_new) known->second = find_checksum(cut.frames, rule, algorithms_);
    return known->second;
  }

  void rate(trial cut) {
    if (cut.frames.size() < 3 || tears_line_end(cut)) return;
    const mark_evidence marks = weigh_marks(cut, input_);
    if (pieces_may_be_frames_ && marks.contests_pieces && contest_pieces(cut, marks)) return;
    if (has_only_several_marks(cut.rule) &&
        (!marks.predicts_ends || lines_.begin_frames_of(cut) ||
         (pieces_may_be_frames_ && !lines_.are_changed_by(cut))))
      return;
    if (lines_.begin_frames_of(cut)) {
      framing rule = cut.rule;
      rule.whole_lines = true;
      cut = trial(input_, std::move(rule));
    }
    keep_if_best(cut.rule.checksum ? rate_by_checksum(std::move(cut))
                                   : rate_by_likeness(std::move(cut), marks));
  }

  void keep_if_best(rated_rule rated) {
    if (rated.kind == support::none) return;
    if (is_worth_solving(rated))
      likely_.push_back({rated.cut.rule, rated.score, rated.cut.frames.size()});
    const bool is_allowed =
        rated.cut.coverage() >= (rated.kind == support::checksum ? 0.5 : 0.75) &&
        (!pieces_may_be_frames_ ||
         (rated.kind != support::recurrence && lines_.yield_to(rated.cut)));
    std::optional<rated_rule>& slot = is_allowed ? best_ : rejected_;
    if ((is_allowed || rated.evidence_bits > 64) && rated.beats(slot)) slot = std::move(rated);
  }

  [[nodiscard]] bool is_worth_solving(const rated_rule& rated) const {
    const trial& cut = rated.cut;
    if (cut.rule.checksum || cut.coverage() < 0.75) return false;
    return !pieces_may_be_frames_ || (rated.evidence_bits > lines_.likeness_bits() &&
                                      lines_.are_changed_by(cut) && !lines_.contain_marks_of(cut));
  }

  // Returns whether the pieces yield to the rule, however alike they are. If not, a warning names it.
  bool contest_pieces(const trial& cut, const mark_evidence& marks) {
    rated_rule rated = rate_by_likeness(cut, marks);
    const bool wins = rated.kind == support::prediction && marks.predicts_ends &&
                      (marks.refutes_pieces || (ends_may_be_arbitrary_ && cut.joined.empty()));
    std::optional<rated_rule>& slot = wins ? best_ : contesting_;
    if (rated.kind != support::none && rated.beats(slot)) slot = std::move(rated);
    return wins;
  }

  [[nodiscard]] rated_rule rate_by_checksum(trial cut) const {
    const double evidence = cut.checksum_bits();
    if (evidence <= 0 || cut.damaged * 2 > cut.frames.size() ||
        is_xor_of_counting_bytes(cut, evidence) || takes_noise(cut))
      return {.cut = std::move(cut)};
    const double weight =
        6 + static_cast<double>(frame_check(*cut.rule.checksum, cut.rule.escape).bits()) / 4;
    const double aligned =
        pieces_may_be_frames_ ? std::max(0.0, cut.alignment_bits(input_) - 8) / 8 : 0;
    const double score = weight * (cut.checked_weight() + preference(cut)) + aligned;
    const support kind = has_only_xor(cut) ? support::recurrence : support::checksum;
    return {.cut = std::move(cut), .kind = kind, .score = score, .evidence_bits = evidence};
  }

  [[nodiscard]] rated_rule rate_by_likeness(trial cut, const mark_evidence& marks) const {
    const framing& rule = cut.rule;
    const double aligned = pieces_may_be_frames_ ? cut.alignment_bits(input_) : 0;
    const bool has_pauses = rule.pause.count() > 0;
    const double evidence = cut.likeness_bits(input_) + aligned -
                            (has_pauses ? 0 : cut.size_bits()) - 16 * static_cast<double>(cut.gaps);
    const bool is_text_line =
        input_.is_text && rule.starts.empty() && (rule.end.ends_with('\n') || rule.end == "\r");
    support kind = support::none;
    if (evidence > 32 && cut.frames.size() >= 5 && !rule.lines) kind = support::recurrence;
    const bool is_stated = is_text_line || has_pauses;
    if (is_stated || (evidence > 16 && (marks.predicts_ends || predicts_ends(cut))))
      kind = support::prediction;
    const double score = evidence * marks.weight * cut.coverage() * cut.coverage() +
                         4 * preference(cut) -
                         static_cast<double>(std::min<std::size_t>(cut.skipped_bytes, 16));
    return {.cut = std::move(cut),
            .kind = kind,
            .score = score,
            .evidence_bits = is_stated ? std::max(evidence, 16.0) : evidence,
            .marks = marks};
  }

  [[nodiscard]] bool predicts_ends(const trial& cut) const {
    const framing& rule = cut.rule;
    const bool is_long = cut.frames.size() >= 8;
    // A wrong length ends at the end of some line now and then, but seldom at the next mark.
    const bool is_chain = cut.gaps * 4 <= cut.frames.size();
    if (!(mark_bytes(rule) > 1 ? is_chain || is_long : is_chain && is_long)) return false;
    const std::size_t sizes = rule.length ? cut.distinct_sizes() : 0;
    if (sizes >= 3 || encloses_text(cut)) return true;
    if (mark_bytes(rule) < 2 || alike_second_pieces(cut) >= 0.5) return false;
    const bool is_mostly_whole = pieces_may_be_frames_ && cut.whole_pieces * 2 > cut.frames.size();
    return (pieces_may_be_frames_ && has_full_pieces(cut)) || (sizes == 2 && is_long) ||
           (sizes > 0 && is_mostly_whole);
  }

  const trial_input& input_;
  line_guard lines_;
  bool pieces_may_be_frames_;
  bool ends_may_be_arbitrary_;
  std::optional<rated_rule> best_;
  std::optional<rated_rule> by_packets_;  // the best of that kind
  // The best evident rule that explains too little, or changes lines without proof.
  std::optional<rated_rule> rejected_;
  std::optional<rated_rule> contesting_;  // the best one that speaks against pieces which are alike
  std::vector<running_checksum> algorithms_{running_checksums().begin(), running_checksums().end()};
  std::map<std::size_t, std::optional<checksum_field>> checksums_;  // by a hash of the frames
  std::vector<framing> unchecked_;  // in whose frames a checksum was sought
  std::vector<likely_rule> likely_;
};

/// The dearer searches run only while no rule has won.
void enter_candidates(const trial_input& input, competition& rules) {
  if (const piece_time pause = separating_pause(input.streams))
    rules.enter(framing{.pause = *pause});
  for (const framing& rule : delimited_candidates(input.joined.bytes)) rules.enter(rule);
  for (const framing& rule : marked_candidates(input.joined)) rules.enter(rule);
  for (const framing& rule : typed_candidates(input.joined.bytes)) rules.enter(rule);
  if (rules.is_lost())
    for (const framing& rule : rare_mark_candidates(input.joined.bytes)) rules.enter(rule);
  if (rules.is_open())
    for (const framing& rule : checked_candidates(input.joined.bytes, running_checksums()))
      rules.enter(rule);
  if (rules.is_open() && !rules.has_checksum() && !input.is_text)
    for (const framing& rule : sized_mark_candidates(input.joined)) rules.enter_marks(rule);
}

}  // namespace

void stream_sample::add(std::string_view piece_bytes, piece_time time) {
  if (piece_bytes.empty() || is_full()) return;
  bytes += piece_bytes.substr(0, max_bytes - bytes.size());
  pieces.push_back({.end = bytes.size(), .time = time});
}

finding find_framing(std::span<const stream_sample> streams, const search_options& options) {
  const trial_input input(streams);
  competition rules(input, options);
  for (const packet_fit& fit : options.packet_fits) rules.enter(fit);
  if (input.streams.empty()) return rules.outcome();
  if (options.pieces_may_be_frames) rules.enter(framing{.lines = true});
  enter_candidates(input, rules);
  finding found = rules.outcome();
  // The search for other checksums is slow, so it only runs where one could change the frames or end a doubt.
  const bool is_sure = found.rule && found.doubt.empty();
  if (found.fit || (rules.has_checksum() && !rules.is_lost()) ||
      (is_sure && !found.rule->lines && found.flaws == 0))
    return found;
  rules.enter_solved_checksums();
  finding solved = rules.outcome();
  // A checksum that only some types of frames have would cast doubt on a sure rule.
  return is_sure && !solved.doubt.empty() ? found : solved;
}

finding evaluate_framing(std::span<const stream_sample> streams, const framing& rule) {
  const trial_input input(streams);
  const trial cut(input, rule, false);
  const double bits =
      rule.checksum ? cut.checksum_bits() : cut.likeness_bits(input) - cut.size_bits();
  return finding_of(cut, std::max(bits, 0.0), misfit(cut));
}

}  // namespace troupe::frames
