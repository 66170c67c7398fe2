#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"

#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/effort_limits.hpp"
#include "actors/apps/discovery/pipeline/grammar/few_messages.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/format_fitting.hpp"
#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_ends_counter.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"
#include "actors/apps/discovery/pipeline/grammar/status_codes.hpp"
#include "actors/apps/discovery/pipeline/grammar/stored_frame.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_records.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"
#include "actors/apps/discovery/pipeline/grammar/wire_encodings.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/statistics/sampling.hpp"

namespace troupe::grammar {

namespace {

/// Returns the mean confidence of the elements. A choice has none of its own and does not count.
double confidence_of(const body& elements) {
  double sum = 0;
  double count = 0;
  for (const auto& element : elements) {
    std::visit(
        [&](const auto& node) {
          if constexpr (requires { node.confidence; }) {
            sum += node.confidence;
            count += 1;
          }
        },
        element.node);
  }
  return count > 0 ? sum / count : 0;
}

/// Returns for how many columns all networks are asked. The header and the frequent types come first, and
/// more columns gained hardly anything (decision 17).
std::size_t ensemble_columns(const work_context& work) {
  return work.effort == quality_mode::accurate ? 1024 : 0;
}

/// Returns about `max_count` of the messages in runs, and one of each size that these lack.
scope_list subsample_layouts(const scope_list& messages, std::size_t max_count) {
  if (messages.size() <= max_count) return messages;
  auto subset = subsample_runs(messages, max_count);
  for (const auto& message : messages)
    if (subset.size() < 2 * max_count &&
        std::ranges::count(subset, message.size(), &scope::size) == 0)
      subset.push_back(message);
  std::ranges::sort(subset, {}, &scope::sample_index);
  return subset;
}

/// Infers the types of a group's messages and their bodies.
class inference {
 public:
  inference(const work_context& work, predictor& model) : work_(work), model_(model) {}

  /// Takes all messages as one type, which is to join the types that `stored` comes from.
  inference(const work_context& work, predictor& model, stored_frame stored)
      : work_(work), model_(model), single_type_(true), stored_(std::move(stored)) {}

  format run(const traffic_group& group) {
    sample(group);
    const auto escapes = single_type_ ? std::nullopt : find_escaping(messages_, work_);
    const auto plain = escapes ? decoded(group, *escapes) : traffic_group{};
    if (escapes) {
      out_.escapes = escapes;
      sample(plain);
      infer_binary(plain, nullptr);
    } else if (const auto hex = hex_encoding()) {
      stored_ = *decoded(stored_, *hex);
      const auto binary = decoded(group, *hex);
      sample(binary);
      infer_binary(binary, &*hex);
      encode_format(out_, *hex);
    } else if (!stored_.is_binary() && text_ratio(samples_) > 0.7) {
      infer_text(group);
    } else {
      infer_binary(group, nullptr);
    }
    fit_to_messages(out_, group, work_.stop);
    summarise(escapes ? plain : group);
    return std::move(out_);
  }

 private:
  void sample(const traffic_group& group) {
    samples_ = choose_samples(group, work_);
    messages_ = message_scopes(samples_);
  }

  [[nodiscard]] std::optional<hex_text> hex_encoding() const {
    if (too_few_to_compare(messages_) && !stored_.is_binary()) return std::nullopt;
    auto hex = find_hex_text(messages_);
    if (hex) hex->checksum = find_character_checksum(*hex, messages_, stored_.checksum, work_);
    return hex && decoded(stored_, *hex) ? hex : std::nullopt;
  }

  /// Divides the messages into types and calls `describe(type name, messages)` for the body of each. The
  /// most frequent type comes first, since the others may profit from it, and a stop may come.
  template <class Describe>
  void build_types(const traffic_group& group, const keyword_choice& choice, Describe describe) {
    auto typed = assign_types(group, choice.keywords, choice.filter);
    out_.evidence = choice.evidence;
    out_.type_selector = std::move(typed.pick);
    out_.types = std::move(typed.types);
    type_by_message_ = std::move(typed.type_by_message);
    if (out_.types.empty()) out_.types.emplace_back().name = "type";
    std::vector<scope_list> by_type(out_.types.size());
    for (const auto& message : messages_)
      by_type[type_by_message_[samples_[message.sample_index].message]].push_back(message);
    std::vector<std::size_t> order(by_type.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::ranges::stable_sort(order, std::greater{},
                             [&](auto index) { return by_type[index].size(); });
    for (const auto index : order) {
      auto& type = out_.types[index];
      type.elements =
          by_type[index].empty() ? body{{describe_rest({})}} : describe(type.name, by_type[index]);
    }
  }

  void infer_text(const traffic_group& group) {
    out_.is_text = true;
    keyword_choice choice;
    auto records = fitting_records(stored_, messages_);
    if (!records) records = find_text_records(messages_, work_);
    if (records) {
      if (!single_type_) choice = choose_first_value(*records, messages_);
      return build_types(group, choice, [&](const auto&, const scope_list& lines) {
        return describe_records(*records, lines);
      });
    }
    if (const auto frame = find_bracketed_token(messages_)) {
      if (!single_type_)
        choice = {{{keyword::source::bytes, 0, frame->max_token_bytes}},
                  {"a token in brackets begins the messages, prose follows"}};
      return build_types(group, choice, [&](const auto&, const scope_list& lines) {
        return describe_framed(*frame, lines);
      });
    }
    if (!single_type_) choice = choose_word(samples_);
    choice.filter = add_codes(samples_, choice);
    build_types(group, choice, [text = shape_of_text(messages_)](const auto&, const auto&) {
      return body{{text}};
    });
  }

  /// In hexadecimal text, a message that ends before a keyword has other characters there. Only the line end
  /// right behind its digits is known beforehand.
  void drop_keywords_beyond_digits(keyword_choice& choice, const hex_text& hex) const {
    const auto end = min_size(messages_) + (hex.checksum ? 0 : 1);
    const auto beyond = std::ranges::find_if(choice.keywords, [&](const keyword& key) {
      return key.from == keyword::source::bytes && key.offset >= end;
    });
    if (beyond == choice.keywords.end()) return;
    choice.keywords.erase(beyond, choice.keywords.end());
    choice.evidence.resize(choice.keywords.size());
    choice.filter.reset();
  }

  /// `hex` is the text that the messages were decoded from, or null.
  void infer_binary(const traffic_group& group, const hex_text* hex) {
    const bool can_read_sizes = hex == nullptr;
    if (messages_.empty() || (too_few_to_compare(messages_) && group.hints.empty() &&
                              !stored_.is_binary() && can_read_sizes))
      return build_types(group, {}, [&](const auto&, const scope_list& messages) {
        return describe_few(messages, samples_);
      });
    const message_frame frame(samples_, work_, stored_.checksum, stored_.end_mark);
    auto choice = single_type_ || !has_distinct_columns(messages_)
                      ? keyword_choice{}
                      : choose_keywords(samples_, frame, model_, work_);
    if (hex != nullptr) drop_keywords_beyond_digits(choice, *hex);
    const auto limits = limits_of(work_.effort);
    field_cutter cutter(samples_, frame, choice.keywords, group.hints, model_, work_.effort);
    const builder_context context{.samples = samples_,
                                  .cutter = cutter,
                                  .stop = work_.stop,
                                  .quick = work_.effort == quality_mode::fast,
                                  .can_read_sizes = can_read_sizes,
                                  .max_columns = limits.columns};
    body_builder builder(context);
    builder.learn_common(frame.bodies);
    type_checksums checksums(frame.checksum, messages_.size(), work_);
    build_types(group, choice, [&](const std::string& name, const scope_list& of_type) {
      const auto messages = subsample_layouts(of_type, limits.type_messages);
      auto pins = pins_of_header(stored_, messages, samples_);
      std::ranges::move(pins_of_hints(group.hints, name, messages, samples_),
                        std::back_inserter(pins));
      return build_framed(builder, frame, checksums.of_type(messages), samples_, messages,
                          std::move(pins));
    });
    out_.order = cutter.usual_order();
  }

  void summarise(const traffic_group& group) {
    out_.transitions = count_transitions(group, type_by_message_);
    message_ends_counter all_ends;
    std::vector<message_ends_counter> ends_by_type(out_.types.size());
    for (std::size_t i = 0; i < type_by_message_.size(); ++i) {
      const auto bytes = group.payload(group.messages[i]);
      all_ends.add(bytes);
      ends_by_type[type_by_message_[i]].add(bytes);
    }
    out_.ends = all_ends.summary();
    if (const auto& last_two = out_.ends.last_two; last_two.size() == 1 && out_.ends.seen > 1)
      out_.evidence.push_back("all messages end in " + parser::shown_bytes(last_two.front().bytes));
    for (std::size_t i = 0; i < out_.types.size(); ++i) {
      auto& type = out_.types[i];
      name_elements(type, group.hints);
      type.ends = ends_by_type[i].summary();
      type.shortest = type.ends.shortest.bytes;
      type.longest = type.ends.longest.bytes;
      type.confidence = confidence_of(type.elements);
      if (type.seen > 0)
        out_.confidence +=
            type.confidence * static_cast<double>(type.seen) / static_cast<double>(out_.ends.seen);
    }
    out_.confidence *= group.frames.confidence;
    out_.cut_short = work_.stop.stop_requested();
  }

  const work_context& work_;
  predictor& model_;
  bool single_type_ = false;
  stored_frame stored_;
  sample_list samples_;
  scope_list messages_;  // one for each sample
  std::vector<std::uint32_t> type_by_message_;
  format out_;
};

}  // namespace

sample_list choose_samples(const traffic_group& group, const work_context& work) {
  const auto limits = limits_of(work.effort);
  sample_list samples;
  for (const auto index :
       statistics::sample_messages(group, limits.sample_messages, limits.sample_bytes, work.seed)) {
    const auto& message = group.messages[index];
    auto& added = samples.emplace_back(sample{.bytes = group.payload(message),
                                              .dir = message.dir,
                                              .flow = message.flow,
                                              .since_start = message.since_start,
                                              .message = index});
    if (message.flow >= group.flows.size()) continue;
    added.client = ipv4_of(group.flows[message.flow].client);
    added.server = ipv4_of(group.flows[message.flow].server);
  }
  link_requests(samples);
  return samples;
}

format infer_format(const traffic_group& group, const work_context& work, predictor& model) {
  return inference(work, model).run(group);
}

format infer_format(const traffic_group& group, const traffic_statistics& stats,
                    const work_context& work, const grammar_model& model) {
  model_predictor networks(model, ensemble_columns(work));
  auto found = infer_format(group, work, networks);
  for (const auto& evidence : stats.content_evidence)
    found.evidence.push_back("content: " + evidence);
  return found;
}

message_type infer_single_type(const traffic_group& group, const work_context& work,
                               const grammar_model& model, const format& stored) {
  model_predictor networks(model, ensemble_columns(work));
  return std::move(inference(work, networks, frame_of(stored)).run(group).types.front());
}

}  // namespace troupe::grammar
