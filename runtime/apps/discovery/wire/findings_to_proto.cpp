#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>

#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

std::uint32_t saturated(std::uint64_t count) {
  return count > UINT32_MAX ? UINT32_MAX : static_cast<std::uint32_t>(count);
}

void fill(Column& out, const column_statistics& column) {
  out.set_offset(column.offset);
  out.set_present(column.present);
  out.set_distinct(column.distinct);
  out.set_entropy(column.entropy);
  out.set_most_common(column.most_common);
  out.set_most_common_share(column.most_common_share);
  out.set_constant(column.constant);
  out.set_enumerated(column.enumerated);
  out.set_counts_up(column.counts_up);
}

void fill(Lengths& out, const length_statistics& lengths) {
  out.set_minimum(lengths.minimum);
  out.set_median(lengths.median);
  out.set_p95(lengths.p95);
  out.set_maximum(lengths.maximum);
  out.set_mean(lengths.mean);
  out.set_distinct(lengths.distinct);
}

}  // namespace

void fill(Statistics& out, const traffic_statistics& statistics) {
  out.set_messages(saturated(statistics.messages));
  out.set_bytes(statistics.bytes);
  fill(*out.mutable_length(), statistics.length);
  out.set_entropy(statistics.entropy);
  out.set_printable_share(statistics.printable_share);
  out.set_content(static_cast<Content::Value>(static_cast<int>(statistics.content) + 1));
  for (const auto& line : statistics.content_evidence) out.add_content_evidence(clean_text(line));
  for (const auto& column : statistics.columns) fill(*out.add_columns(), column);
  for (const auto& frequent : statistics.frequent) {
    auto& added = *out.add_frequent();
    added.set_hex(to_hex(frequent.bytes));
    added.set_seen(frequent.seen);
  }
  for (const auto& run : statistics.text_runs) out.add_text_runs(clean_text(run));
  out.set_cut_short(statistics.cut_short);
}

void fill(ParseReport& out, const parse_report& report) {
  out.set_messages(report.messages);
  out.set_parsed(report.parsed);
  out.set_fields(report.fields);
  out.set_explained_share(report.explained_share);
  for (const auto seen : report.per_type) out.add_per_type(seen);
  for (const auto& failed : report.failures) {
    auto& added = *out.add_failures();
    added.set_message(failed.message);
    added.set_offset(failed.error.offset);
    added.set_path(clean_text(failed.error.path));
    added.set_reason(clean_text(failed.error.reason));
  }
  out.set_cut_short(report.cut_short);
}

void fill(Verdict& out, const verdict& verdict) {
  if (verdict.label) out.set_label(clean_text(*verdict.label));
  out.set_confidence(verdict.confidence);
  for (const auto& candidate : verdict.candidates) {
    auto& added = *out.add_candidates();
    added.set_label(clean_text(candidate.label));
    added.set_confidence(candidate.confidence);
  }
  out.set_segments_used(verdict.segments_used);
  out.set_packets_used(verdict.packets_used);
  if (verdict.label) out.set_named_by(std::string(to_string(verdict.named_by)));
  for (const auto& line : verdict.evidence) out.add_evidence(clean_text(line));
}

void fill(Classification& out, const classification& classification) {
  fill(*out.mutable_overall(), classification.overall);
  out.set_model(clean_text(classification.model));
  out.set_cut_short(classification.cut_short);
}

void fill(Validation& out, const validation& validation) {
  out.set_level(to_proto(validation.level));
  out.set_messages(validation.messages);
  out.set_valid(validation.valid);
  out.set_unfamiliar(validation.unfamiliar);
  for (const auto seen : validation.violations_by_level) out.add_violations_by_level(seen);
  for (const auto& violation : validation.violations) {
    auto& added = *out.add_violations();
    added.set_message(violation.message);
    added.set_offset(violation.offset);
    added.set_level(to_proto(violation.level));
    added.set_path(clean_text(violation.path));
    added.set_reason(clean_text(violation.reason));
  }
  out.set_cut_short(validation.cut_short);
}

}  // namespace troupe::wire
