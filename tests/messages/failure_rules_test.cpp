#include "messages/failure_rules.hpp"

#include <gtest/gtest.h>

#include <map>
#include <tuple>

namespace troupe {
namespace {

std::string verdict_words(const error& failure) {
  const failure_verdict verdict = verdict_on(failure);
  std::string words;
  for (const auto& [is_set, word] : std::initializer_list<std::pair<bool, const char*>>{
           {verdict.is_final, "final"},
           {verdict.is_kept, "kept"},
           {verdict.uses_attempt, "attempt"},
           {verdict.is_poison, "poison"},
           {verdict.has_grace, "grace"},
           {verdict.goes_elsewhere, "elsewhere"},
           {verdict.has_fallback, "fallback"},
           {verdict.counts_against == blame::load, "load"},
           {verdict.counts_against == blame::service, "service"}}) {
    if (is_set) words.append(words.empty() ? "" : " ").append(word);
  }
  return words;
}

TEST(the_failure_table, has_a_row_for_each_code) {
  const std::map<errc, std::string> rows{{errc::none, ""},
                                         {errc::bad_input, "final kept attempt"},
                                         {errc::too_large, "final attempt"},
                                         {errc::cancelled, "attempt"},
                                         {errc::rate_limited, ""},
                                         {errc::stopping, "elsewhere"},
                                         {errc::overloaded, "elsewhere fallback load"},
                                         {errc::unavailable, "elsewhere fallback service"},
                                         {errc::crashed, "attempt fallback service"},
                                         {errc::deadline_exceeded, "attempt fallback service"},
                                         {errc::poisoned, "attempt poison fallback service"},
                                         {errc::internal, "attempt grace fallback service"},
                                         {errc::bad_config, "attempt service"},
                                         {errc::fenced, "attempt service"},
                                         {errc::statistics_failed, "attempt poison service"},
                                         {errc::grammar_failed, "attempt poison service"},
                                         {errc::parser_failed, "attempt poison service"},
                                         {errc::classifier_failed, "attempt poison service"},
                                         {errc::validator_failed, "attempt poison service"}};
  EXPECT_EQ(rows.size(), static_cast<std::size_t>(errc::internal) + 1);
  for (const auto& [code, words] : rows)
    EXPECT_EQ(verdict_words(from_handler({code, ""})), words) << to_string(code);
}

TEST(the_failure_table, lets_a_cause_amend_its_code_also_after_handlers_have_passed_it_on) {
  for (const auto& [cause, code, words] :
       std::initializer_list<std::tuple<failure_cause, errc, const char*>>{
           {failure_cause::validator, errc::bad_input, "final kept attempt"},
           {failure_cause::circle, errc::bad_input, "attempt"},
           {failure_cause::server_state, errc::bad_input, ""},
           {failure_cause::quarantine, errc::bad_input, "final attempt"},
           {failure_cause::limit, errc::deadline_exceeded, "attempt fallback load"},
           {failure_cause::too_little_time, errc::deadline_exceeded, "attempt fallback load"}}) {
    const error own = caused_by(cause, {code, ""});
    const error passed_on = from_handler(from_handler(own));
    EXPECT_EQ(verdict_words(own), words);
    EXPECT_EQ(verdict_words(passed_on), words);
    EXPECT_TRUE(is_caused_by(cause, own));
    EXPECT_FALSE(is_caused_by(cause, passed_on));
  }
}

TEST(the_failure_table, shows_a_breaker_only_what_counts_against_the_service) {
  EXPECT_EQ(evidence_in({}), call_outcome::succeeded);
  EXPECT_EQ(evidence_in({errc::unavailable, ""}), call_outcome::failed);
  EXPECT_EQ(evidence_in({errc::overloaded, ""}), call_outcome::ignored);
  EXPECT_EQ(evidence_in({errc::bad_input, ""}), call_outcome::ignored);
}

TEST(the_failure_table, takes_a_cause_of_a_later_release_for_unknown) {
  EXPECT_EQ(cause_of_number(15), failure_cause::reused_key);
  EXPECT_EQ(cause_of_number(16), failure_cause::unknown);
  EXPECT_EQ(cause_of_number(257), failure_cause::unknown);
}

}  // namespace
}  // namespace troupe
