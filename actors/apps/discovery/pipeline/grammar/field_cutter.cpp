#include "actors/apps/discovery/pipeline/grammar/field_cutter.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/cuts.hpp"
#include "actors/apps/discovery/pipeline/grammar/effort_limits.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"

namespace troupe::grammar {

namespace {

/// Returns the offset of the run in its messages, if it is the same in all and not inside a list.
std::optional<std::uint32_t> message_offset(const column_run& run) {
  const bool is_outer = run.role == part_role::header || run.role == part_role::message;
  return is_outer && are_aligned(run.scopes) ? std::optional(run.scopes.front().begin)
                                             : std::nullopt;
}

/// Returns the probability that the length has boundaries at both ends and none inside.
float probability_as_field(const length_field& length, std::span<const column_prediction> columns) {
  const auto boundary = [&](std::uint32_t offset) {
    return offset == 0 || offset == columns.size()
               ? 1.0F
               : std::clamp(columns[offset].boundary, 0.001F, 0.999F);
  };
  auto product = boundary(length.offset) * boundary(length.offset + length.width);
  for (std::uint32_t inner = 1; inner < length.width; ++inner)
    product *= 1 - boundary(length.offset + inner);
  return product;
}

/// Adds the zeros beside a length to it, if the predicted boundaries make them its upper bytes.
void widen(length_field& length, const column_run& run,
           std::span<const column_prediction> columns) {
  const auto proven = length;
  for (const auto width : {2U, 3U, 4U, 8U}) {
    for (const auto order : {byte_order::big, byte_order::little}) {
      auto wider = proven;
      wider.width = width;
      wider.order = order;
      if (order == byte_order::big) wider.offset -= width - proven.width;
      if (wider.offset > proven.offset || wider.offset + width > run.size) continue;
      if (probability_as_field(wider, columns) > probability_as_field(length, columns) &&
          measured_ratio(wider, run.scopes) >= measured_ratio(proven, run.scopes))
        length = wider;
    }
  }
}

/// Whether the length would have the same values in the other byte order, with the zeros on its other side.
bool has_open_byte_order(const length_field& length, const column_run& run) {
  auto mirrored = length;
  const bool is_big = length.order == byte_order::big;
  mirrored.order = is_big ? byte_order::little : byte_order::big;
  if (length.width < 2 || (!is_big && length.offset < length.width - 1)) return false;
  mirrored.offset = is_big ? length.offset + length.width - 1 : length.offset - (length.width - 1);
  return measured_ratio(mirrored, run.scopes) >= measured_ratio(length, run.scopes);
}

void mark_length(field& out, const length_field& length, const column_run& run,
                 const sample_list& samples) {
  set_measuring(out, field_kind::length);
  out.confidence = length.coverage;
  out.evidence = {concat({"gives the size in ", percent_text(length.coverage), " of the messages, ",
                          std::to_string(length.sizes), " sizes"})};
  if (has_open_byte_order(length, run))
    out.meaning = "zeros on both sides, so its byte order and edges are a guess";
  if (run.role != part_role::header && run.role != part_role::message) return;
  const auto& first = run.scopes.front();
  const auto trailer_bytes = std::ssize(samples[first.sample_index].bytes) - first.end;
  out.measures = {.covered = length_relation::covers::rest,
                  .bias = length.bias + trailer_bytes - length.offset - length.width};
}

/// A field of the header has the same name in all types, though a rare type may show less of it.
std::string header_name(const field& described, std::uint32_t offset,
                        std::span<const keyword> keywords) {
  using enum field_kind;
  if (std::ranges::any_of(keywords, [&](const keyword& key) {
        return key.from == keyword::source::bytes && key.offset - offset < described.size.bytes;
      }))
    return "type";
  const auto kind = described.kind;
  if (kind == length || kind == sequence || kind == timestamp || kind == id)
    return std::string(to_string(kind));
  return concat({"header_", std::to_string(offset)});
}

}  // namespace

field_cutter::field_cutter(const sample_list& samples, const message_frame& frame,
                           std::span<const keyword> keywords, std::span<const field_hint> hints,
                           predictor& model, quality_mode effort)
    : samples_(samples),
      frame_(frame),
      keywords_(keywords),
      model_(model),
      max_scopes_(limits_of(effort).cut_scopes) {
  if (!keywords.empty()) cut_header(hints);
}

void field_cutter::cut_header(std::span<const field_hint> hints) {
  const auto size = static_cast<std::uint32_t>(std::ranges::count_if(
      frame_.columns, [](const column& column) { return column.present > 0.95F; }));
  auto scopes = subsample_runs(frame_.bodies, max_scopes_);
  std::erase_if(scopes, [&](const scope& body) { return body.size() < size; });
  if (size == 0 || scopes.empty()) return;
  const column_run run{scopes, size, part_role::header};
  auto lengths = lengths_in(run);
  auto columns = predict(run, lengths);
  const auto force_hints = [&] {
    for (const auto& hint : hints)
      if (hint.type.empty() && hint.inferred_name.empty() &&
          std::uint64_t{hint.offset} + hint.width <= size)
        force_field(columns, hint.offset, hint.width);
  };
  force_hints();  // A length must not take the zeros of a hint for its upper bytes.
  for (auto& length : lengths) {
    widen(length, run, columns);
    force_field(columns, length.offset, length.width);
  }
  force_hints();  // Where a hint overlaps a length, the hint holds.
  std::uint32_t offset = 0;
  for (auto& described : describe(run, columns, lengths)) {
    const auto width = described.size.bytes;
    if (columns[offset + width - 1].in_header < 0.5F) break;
    // Types differ from where only some of them have a length.
    const auto is_partial = [&](const length_field& length) {
      return length.sizes > 2 && length.offset < offset + width &&
             measured_ratio(length, frame_.messages) < 0.6;
    };
    if (std::ranges::any_of(frame_.lengths, is_partial)) break;
    described.name = header_name(described, offset, keywords_);
    header_fields_.push_back({offset, std::move(described)});
    offset += width;
  }
  columns.resize(offset);
  header_columns_ = std::move(columns);
}

/// Returns the lengths among the columns. Those of the frame count even if these scopes have one size.
std::vector<length_field> field_cutter::lengths_in(const column_run& run) const {
  std::vector<length_field> lengths;
  const auto add = [&](const length_field& length) {
    const bool is_new =
        std::ranges::none_of(lengths, [&](const auto& known) { return overlap(known, length); });
    if (is_new && length.offset < run.size && length.offset + length.width <= run.size &&
        measured_ratio(length, run.scopes) >= 0.8)
      lengths.push_back(length);
  };
  if (const auto begin = message_offset(run)) {
    const auto& first = run.scopes.front();
    for (auto length : frame_.lengths) {
      length.offset -= *begin;
      length.bias -= std::ssize(samples_[first.sample_index].bytes) - first.size();
      add(length);
    }
  }
  for (const auto& length : find_length_fields(run.scopes, 0.95, 2)) add(length);
  return lengths;
}

std::vector<column_prediction> field_cutter::predict(const column_run& run,
                                                     std::span<const length_field> lengths) {
  const auto scopes = subsample_runs(run.scopes, max_scopes_ > 128 ? 96 : 48);
  auto evidence = gather_evidence(scopes, samples_, frame_, run.role, run.size);
  for (const auto& length : lengths)
    for (auto& column : std::span(evidence).subspan(length.offset, length.width))
      column.in_length = 1;
  if (auto offset = message_offset(run)) {
    for (auto& column : evidence) {
      column.in_checksum = indicator(column.in_length == 0 && frame_.explains(*offset));
      column.is_keyword = indicator(
          std::ranges::count(keywords_, keyword{keyword::source::bytes, (*offset)++, 1}) > 0);
    }
  }
  auto columns = model_.predict_columns(scopes, samples_, evidence);
  favour_ipv6_addresses(columns, scopes);
  return columns;
}

const field* field_cutter::known_field(const column_run& run, std::uint32_t offset,
                                       std::uint32_t width) const {
  const auto begin = message_offset(run);
  if (!begin) return nullptr;
  const field* known = nullptr;
  const auto is_same = [&](const pinned_field& pin) {
    return pin.offset == *begin + offset && pin.description.size.bytes == width;
  };
  for (const auto& shared : header_fields_) {
    // These kinds show in all messages together, but not in the few of a rare type.
    const auto kind = shared.description.kind;
    const auto has_constant = [&](const scope& scope) {
      return as_text(scope.bytes.subspan(offset, width)) == shared.description.values.front().bytes;
    };
    if (is_same(shared) &&
        (kind == field_kind::sequence || kind == field_kind::timestamp || kind == field_kind::id ||
         (kind == field_kind::constant && !shared.description.values.empty() &&
          std::ranges::all_of(run.scopes, has_constant))))
      known = &shared.description;
  }
  for (const auto& pin : run.pins)
    if (is_same(pin)) known = &pin.description;
  return known;
}

std::vector<field> field_cutter::describe(const column_run& run,
                                          std::span<const column_prediction> columns,
                                          std::span<const length_field> lengths) {
  constexpr float min_probability = 0.5F;  // docs/design/format-inference.md says how it was chosen
  const auto cuts = choose_cuts(columns, min_probability);
  std::vector<field> fields;
  fields.reserve(cuts.size() - 1);
  for (std::size_t i = 0; i + 1 < cuts.size(); ++i) {
    const auto offset = cuts[i];
    const auto width = cuts[i + 1] - offset;
    if (const auto* known = known_field(run, offset, width)) {
      fields.push_back(*known);
      continue;
    }
    const auto length = std::ranges::find_if(
        lengths, [&](const auto& entry) { return entry.offset == offset && entry.width == width; });
    if (length != lengths.end()) {
      mark_length(
          fields.emplace_back(describe_field(run.scopes, samples_, offset, width, length->order)),
          *length, run, samples_);
      continue;
    }
    const auto meaning = meaning_of(columns.subspan(offset, width));
    auto& described =
        fields.emplace_back(describe_field(run.scopes, samples_, offset, width, meaning));
    if (width > 1 && described.minimum != described.maximum)
      order_votes_ += meaning.little_endian - 0.5F;
    for (const auto edge : {offset, offset + width})
      if (edge > 0 && edge < run.size)
        described.confidence *= std::sqrt(std::clamp(columns[edge].boundary, 0.1F, 1.0F));
  }
  return fields;
}

/// Overrides the predictions with the shared header, the lengths and the pins; of two that overlap, the
/// later one holds. The lengths are widened by their upper zeros.
void field_cutter::force_known_fields(const column_run& run, std::span<length_field> lengths,
                                      std::span<column_prediction> columns) const {
  const auto begin = message_offset(run);
  const auto force = [&](std::span<const pinned_field> pins) {
    for (const auto& [offset, description] : pins)
      if (begin && offset >= *begin) force_field(columns, offset - *begin, description.size.bytes);
  };
  if (begin && *begin < header_size())
    std::copy_n(header_columns_.begin() + *begin, std::min(run.size, header_size() - *begin),
                columns.begin());
  force(header_fields_);
  // A length must not take the zeros of a hint for its upper bytes.
  for (const auto& pin : run.pins)
    if (pin.description.kind != field_kind::checksum) force({&pin, 1});
  for (auto& length : lengths) {
    widen(length, run, columns);
    force_field(columns, length.offset, length.width);
  }
  force(run.pins);
}

std::vector<field> field_cutter::cut(const column_run& whole_run) {
  const auto scopes = subsample_runs(whole_run.scopes, max_scopes_);
  auto run = whole_run;
  run.scopes = scopes;
  auto lengths = lengths_in(run);
  auto columns = predict(run, lengths);
  force_known_fields(run, lengths, columns);
  const auto begin = message_offset(run);
  const bool is_known_end = (begin && *begin + run.size <= header_size()) ||
                            std::ranges::any_of(lengths, [&](const auto& length) {
                              return length.offset + length.width == run.size;
                            });
  auto fields = describe(whole_run, columns, lengths);
  if (run.is_open_ended && max_size(scopes) > run.size && columns.back().reaches_end > 0.75F &&
      !is_known_end)
    fields.pop_back();
  for (auto offset = begin.value_or(header_size()); auto& described : fields) {
    const auto shared = std::ranges::find(header_fields_, offset, &pinned_field::offset);
    if (described.name.empty() && shared != header_fields_.end())
      described.name = shared->description.name;
    offset += described.size.bytes;
  }
  return fields;
}

}  // namespace troupe::grammar
