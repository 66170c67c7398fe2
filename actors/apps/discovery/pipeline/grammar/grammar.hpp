#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

class predictor;

/// Returns the messages that inference learns from. They refer to the bytes of the group.
[[nodiscard]] sample_list choose_samples(const traffic_group& group, const work_context& work);

/// Infers a format from the messages of one group. It knows no protocols: all evidence comes from
/// the messages. It is a pure function: the same group, model, effort and seed give the same
/// format.
///
///   sample ─► wire encoding ─► checksum and length ─► message types ─► header ─► one body per type
///
/// It learns from a bounded sample. When the stop token of `work` fires, bytes that are not yet
/// understood become opaque and `cut_short` is set; the format can be executed all the same. An
/// empty group gives one opaque type.
///
/// docs/design/format-inference.md describes the method, how good it is, what each rule gained and what
/// was tried without success.
[[nodiscard]] format infer_format(const traffic_group& group, const traffic_statistics& stats,
                                  const work_context& work, const grammar_model& model);

/// Like `infer_format`, with any source of predictions.
[[nodiscard]] format infer_format(const traffic_group& group, const work_context& work,
                                  predictor& model);

/// Infers the body of messages that are known to be of one type, and are not escaped. It gets the
/// header, the checksum and the end mark of the types in `stored`, as far as they fit the messages.
[[nodiscard]] message_type infer_single_type(const traffic_group& group, const work_context& work,
                                             const grammar_model& model, const format& stored = {});

/// Returns the name that the result format of score_discovery.py has for the type of a parsed leaf,
/// or an empty view if it has none.
[[nodiscard]] std::string_view score_type_name(field_kind kind,
                                               std::span<const std::uint8_t> bytes) noexcept;

}  // namespace troupe::grammar
