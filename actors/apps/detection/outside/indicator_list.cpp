#include "actors/apps/detection/outside/indicator_list.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::detection {

void indicator_list::add(const result<indicator>& entry, std::string_view text, line_number line) {
  add_to(entries_, entry, text, line);
}

void indicator_list::add_exception(const result<indicator>& entry, std::string_view text,
                                   line_number line) {
  add_to(exceptions_, entry, text, line);
}

void indicator_list::add_to(indicator_table& table, const result<indicator>& entry,
                            std::string_view text, line_number line) {
  if (!entry) return skip(entry.error().text, text, line);
  if (const std::string_view defect = entry->defect(); !defect.empty())
    return skip(defect, text, line);
  if (entries_.size() + exceptions_.size() == max_entries) return skip(too_many, text, line);
  table.add(*entry, line);
}

void indicator_list::skip(std::string_view reason, std::string_view text, line_number line) {
  skipped_.add(reason, 1, 0, concat({ingest::line_label(line), ": ", tables::quoted_cell(text)}));
}

void indicator_list::skip_on_purpose(std::string_view reason, std::string_view text,
                                     line_number line) {
  withdraws_ = true;
  skip(reason, text, line);
}

void indicator_list::add_doubt(std::string sentence) {
  constexpr std::size_t max_doubts = 4;
  if (doubts_.size() < max_doubts && std::ranges::count(doubts_, sentence) == 0)
    doubts_.push_back(std::move(sentence));
}

void indicator_list::seal() {
  for (indicator_table* table : {&entries_, &exceptions_}) {
    table->remove_lines(removed_lines_);
    table->seal();
  }
  removed_lines_.clear();
}

std::vector<std::string> indicator_list::warnings() const {
  std::vector<std::string> sentences;
  sentences.reserve(skipped_.records().size() + doubts_.size());
  for (const unused_input& each : skipped_.records()) {
    const std::string more =
        each.messages == 1 ? " is"
                           : concat({" and ", std::to_string(each.messages - 1), " more are"});
    sentences.push_back(concat({name_, ": ", each.first_place, more, " left out: ", each.reason}));
  }
  for (const std::string& doubt : doubts_) sentences.push_back(concat({name_, ": ", doubt}));
  return sentences;
}

}  // namespace troupe::detection
