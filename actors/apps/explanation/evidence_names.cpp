#include "actors/apps/explanation/evidence_names.hpp"

#include <cstddef>

#include "actors/apps/discovery/pipeline/grammar/column_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/keyword_evidence.hpp"

namespace troupe::explanation {

std::span<const evidence_name> column_evidence_names() {
  using grammar::column_evidence;
  static constexpr evidence_name names[] = {
      {offsetof(column_evidence, own.present) / sizeof(float), "the number of messages", false},
      {offsetof(column_evidence, own.classes) / sizeof(float), "the kind of values"},
      {offsetof(column_evidence, own.entropy) / sizeof(float), "the variety"},
      {offsetof(column_evidence, own.mean) / sizeof(float), "the range of values"},
      {offsetof(column_evidence, own.shared_information) / sizeof(float),
       "the tie to the byte before"},
      {offsetof(column_evidence, own.in_stream) / sizeof(float), "the change between messages"},
      {offsetof(column_evidence, own.echoes) / sizeof(float), "the echo of the request"},
      {offsetof(column_evidence, own.follows_size) / sizeof(float), "the tie to the size"},
      {offsetof(column_evidence, own.follows_time) / sizeof(float), "the growth with time"},
      {offsetof(column_evidence, in_all_types) / sizeof(float), "the behaviour in all types"},
      {offsetof(column_evidence, marks.text_run) / sizeof(float), "a run of text"},
      {offsetof(column_evidence, marks.zero_run) / sizeof(float), "a run of zeros"},
      {offsetof(column_evidence, marks.gives_rest) / sizeof(float), "a possible length"},
      {offsetof(column_evidence, marks.date) / sizeof(float), "a possible time"},
      {offsetof(column_evidence, marks.real) / sizeof(float), "a possible float"},
      {offsetof(column_evidence, marks.ip_address) / sizeof(float), "an IP address"},
      {offsetof(column_evidence, marks.increments) / sizeof(float), "a counter"},
      {offsetof(column_evidence, marks.recurs) / sizeof(float), "a recurring sequence"},
      {offsetof(column_evidence, protocol) / sizeof(float), "the style of the protocol", false},
      {offsetof(column_evidence, role) / sizeof(float), "the part of the message", false},
      {offsetof(column_evidence, distances) / sizeof(float), "the alignment"},
      {offsetof(column_evidence, part_ends_scope) / sizeof(float), "the rest of the message",
       false},
      {offsetof(column_evidence, in_length) / sizeof(float), "a proven length"},
      {offsetof(column_evidence, in_checksum) / sizeof(float), "a proven checksum"},
      {offsetof(column_evidence, is_keyword) / sizeof(float), "the type's code"},
  };
  return names;
}

std::span<const evidence_name> keyword_evidence_names() {
  using grammar::keyword_evidence;
  static constexpr evidence_name names[] = {
      {offsetof(keyword_evidence, own) / sizeof(float), "the distribution of values"},
      {offsetof(keyword_evidence, own.in_stream) / sizeof(float), "the change between messages"},
      {offsetof(keyword_evidence, protocol) / sizeof(float), "the style of the protocol", false},
      {offsetof(keyword_evidence, round) / sizeof(float), "the number of earlier keywords", false},
      {offsetof(keyword_evidence, source) / sizeof(float), "the position"},
      {offsetof(keyword_evidence, is_eligible) / sizeof(float), "the known role"},
      {offsetof(keyword_evidence, increments) / sizeof(float), "the change within a flow"},
      {offsetof(keyword_evidence, gives_size) / sizeof(float), "the tie to the size"},
      {offsetof(keyword_evidence, log_groups) / sizeof(float), "the number of types"},
      {offsetof(keyword_evidence, size_entropy) / sizeof(float), "the sizes within types"},
      {offsetof(keyword_evidence, single_messages) / sizeof(float), "the split of the messages"},
      {offsetof(keyword_evidence, gain) / sizeof(float), "the explained variety"},
      {offsetof(keyword_evidence, pairs) / sizeof(float), "the likeness within types"},
  };
  return names;
}

}  // namespace troupe::explanation
