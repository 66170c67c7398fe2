#include "actors/apps/explanation/network_questions.hpp"

#include <fmt/core.h>

#include <set>

#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::explanation {
namespace {

salient_message sample_of(std::span<const std::uint8_t> bytes, std::size_t max_bytes,
                          direction dir) {
  bytes = bytes.first(std::min(bytes.size(), max_bytes));
  return {.dir = dir, .bytes = {bytes.begin(), bytes.end()}};
}

// The header ends before the first field that is not the same in all types.
std::size_t header_size_of(std::span<const grammar::column_prediction> columns) {
  std::size_t size = 0;
  for (std::size_t end = 1; end <= columns.size(); ++end) {
    if (end < columns.size() && columns[end].boundary < 0.5F) continue;
    if (columns[end - 1].in_header < 0.5F) break;
    size = end;
  }
  return size;
}

class recording_predictor final : public grammar::predictor {
 public:
  recording_predictor(const traffic_group& group, const format& found, const work_context& work,
                      const grammar::grammar_model& model, std::function<void()> check_time)
      : group_(group),
        parser_(parser::message_parser::borrowing(found)),
        model_(model),
        ensemble_columns_(work.effort == quality_mode::accurate ? 1024 : 0),
        networks_(model, ensemble_columns_),
        check_time_(std::move(check_time)) {}

  std::vector<float> rate_keywords(const grammar::keyword_round& round) override {
    check_time_();
    std::vector<float> log_odds = networks_.rate_keywords(round);
    // The format has its keywords in the order of the rounds.
    const std::vector<keyword>& keywords = parser_.executed_format().type_selector.keywords;
    if (rounds_ < keywords.size()) record_keyword(round, log_odds, keywords[rounds_++]);
    return log_odds;
  }

  std::vector<grammar::column_prediction> predict_columns(
      std::span<const grammar::scope> scopes, const grammar::sample_list& samples,
      std::span<const grammar::column_evidence> evidence) override {
    check_time_();
    auto columns = networks_.predict_columns(scopes, samples, evidence);
    if (columns.empty()) return columns;
    columns_ += columns.size();
    const grammar::sample& message = samples[scopes.front().sample_index];
    const std::span<const float> inputs = grammar::as_floats(evidence);
    network_question question{
        .networks = std::span(model_.fields)
                        .first(columns_ <= ensemble_columns_ ? model_.fields.size() : 1),
        .inputs = {inputs.begin(), inputs.end()},
        .sample = sample_of(scopes.front().bytes, columns.size(), message.dir)};
    question.sample.offset = scopes.front().begin;
    for (const auto& column : columns) question.probabilities.push_back(column.boundary);
    const bool is_header =
        evidence.front().role[static_cast<std::size_t>(grammar::part_role::header)] > 0;
    if (is_header) header_size_ = header_size_of(columns);
    find_borders(question, message, is_header);
    if (!question.outcomes.empty()) questions_.push_back(std::move(question));
    return columns;
  }

  // The keywords of a format in hexadecimal text count characters, and the network has seen bytes.
  [[nodiscard]] std::vector<network_question> take_questions() {
    if (is_decoded_) std::erase_if(questions_, std::mem_fn(&network_question::is_about_keyword));
    return std::move(questions_);
  }

 private:
  void record_keyword(const grammar::keyword_round& round, std::span<const float> log_odds,
                      const keyword& chosen) {
    const auto found =
        std::ranges::find(round.candidates, chosen, &grammar::keyword_candidate::key);
    if (found == round.candidates.end()) return;
    const auto index = static_cast<std::size_t>(found - round.candidates.begin());
    const bool is_byte = chosen.from == keyword::source::bytes;
    const std::size_t first = is_byte ? 0 : index;
    const std::size_t count = is_byte ? round.sequences().front() : 1;
    const auto inputs = grammar::as_floats(std::span(round.evidence).subspan(first, count));
    const char* other = chosen.from == keyword::source::direction ? "the direction" : "the size";
    const message& example = group_.messages[round.messages.front()];
    network_question question{
        .is_about_keyword = true,
        .networks = {&model_.keywords, 1},
        .inputs = {inputs.begin(), inputs.end()},
        .sample = sample_of(group_.payload(example), is_byte ? count : 0, example.dir),
        .outcomes = {{index - first, is_byte ? byte_range_text(chosen.offset, 1) : other}}};
    for (std::size_t each = first; each < first + count; ++each) {
      question.probabilities.push_back(round.evidence[each].is_eligible *
                                       grammar::probability_of(log_odds[each]));
    }
    questions_.push_back(std::move(question));
  }

  // The offsets of a message that was unescaped or decoded are not those of the parser. There the
  // network's own borders are explained.
  void find_borders(network_question& question, const grammar::sample& message, bool is_header) {
    const auto original = group_.payload(group_.messages[message.message]);
    const bool is_decoded = !std::ranges::equal(original, message.bytes);
    is_decoded_ |= is_decoded;
    const parsed_message parsed = parser_.parse(original, message.dir);
    const std::string part =
        is_header ? "the header" : parser_.executed_format().types.at(parsed.type).name;
    for (std::size_t position = 1; position < question.probabilities.size(); ++position) {
      const std::size_t offset = question.sample.offset + position;
      const auto field = std::ranges::find(parsed.fields, offset, &parsed_field::offset);
      const bool is_border =
          is_decoded ? question.probabilities[position] >= 0.5F : field != parsed.fields.end();
      if (!is_border || is_header != (offset <= header_size_)) continue;
      std::string subject =
          fmt::format("byte {} of {} ({})", offset, part, is_decoded ? "decoded" : field->path);
      if (subjects_.insert(subject).second)
        question.outcomes.push_back({position, std::move(subject)});
    }
  }

  const traffic_group& group_;
  const parser::message_parser parser_;
  const grammar::grammar_model& model_;
  const std::size_t ensemble_columns_;  // as in `infer_format`
  grammar::model_predictor networks_;
  const std::function<void()> check_time_;
  std::size_t rounds_ = 0;
  std::size_t columns_ = 0;
  std::size_t header_size_ = 0;
  bool is_decoded_ = false;
  std::set<std::string> subjects_;
  std::vector<network_question> questions_;
};

}  // namespace

result<std::vector<network_question>> repeat_inference(const traffic_group& group,
                                                       const format& found, work_context work,
                                                       const grammar::grammar_model& model,
                                                       const time_check& has_time) {
  std::stop_source stop;
  work.stop = stop.get_token();
  recording_predictor recorder(group, found, work, model, [&] {
    if (!has_time({})) stop.request_stop();
  });
  const format repeated = grammar::infer_format(group, work, recorder);
  if (repeated.cut_short) return error{errc::deadline_exceeded, "no time was left"};
  if (formats::identity_of(repeated) != formats::identity_of(found))
    return error{errc::unavailable, "the loaded model infers another one from these messages"};
  return recorder.take_questions();
}

}  // namespace troupe::explanation
