#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/choices.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_cutter.hpp"
#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/prefixed_text.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// What a `body_builder` needs to know before it builds the first body. It must outlive the
/// builder, and so must the samples and the cutter.
struct builder_context {
  const sample_list& samples;
  field_cutter& cutter;
  std::stop_token stop = {};
  bool quick = false;  // use cheaper detectors where they exist
  /// False for bytes that were decoded from text. A parser could not read sizes from them.
  bool can_read_sizes = true;
  /// After so many columns in all, further bodies stay opaque. Each column takes about 6 us.
  std::uint32_t max_columns = 0;

  /// The columns that may be cut at once.
  [[nodiscard]] std::uint32_t max_run_columns() const { return max_columns / 4; }
};

/// Builds the elements of a body (a message, an item, a value) from its scopes, the byte ranges
/// that hold this body in the samples.
///
/// It works from left to right. The detectors look for the next part of varying size. The bytes
/// before that part are cut into fields by their columns. Then every scope moves behind the part,
/// so that the columns line up again, and the search is repeated. If the scopes end at different
/// offsets, an earlier field whose values predict these ends selects the rest (`choice`). Without
/// such a field the rest is optional or opaque.
class body_builder {
 public:
  explicit body_builder(const builder_context& context) : context_(context) {}

  /// Learns what messages of all types share: lists of items, and how the lengths of strings are
  /// written. Call it before `build_message`.
  void learn_common(const scope_list& scopes);

  /// Builds the body of messages, each of which has all pinned fields. After a stop the rest of the
  /// body is opaque.
  [[nodiscard]] body build_message(scope_list scopes, std::vector<pinned_field> pins);

 private:
  struct body_draft {
    body elements;
    scope_list remaining;  // the bytes behind the elements so far
    std::uint32_t depth = 0;
    part_role role = part_role::message;
    std::uint32_t parts = 0;
    bool finished = false;
  };

  /// `depth` is the nesting depth of the body; deep bodies are left opaque.
  [[nodiscard]] body build(scope_list scopes, std::uint32_t depth, part_role role);

  void add_next_part(body_draft& draft);
  bool add_optional_part(body_draft& draft);
  bool try_sized_part(body_draft& draft);
  bool try_content_part(body_draft& draft);
  bool try_tagged_part(body_draft& draft);
  bool try_ber_part(body_draft& draft);
  bool try_opaque_part(body_draft& draft);
  bool try_list_part(body_draft& draft);
  bool try_chain_part(body_draft& draft);
  bool try_text_part(body_draft& draft);
  bool try_prefixed_part(body_draft& draft);
  bool try_terminated_part(body_draft& draft);
  bool try_record_part(body_draft& draft);
  bool try_selected_part(body_draft& draft);
  void add_choice(body_draft& draft, const scope_list& scopes_before, const placed_field& key);
  [[nodiscard]] std::uint32_t granted_columns(std::size_t scope_count) const;
  void add_column_part(body_draft& draft);
  bool try_choice_part(body_draft& draft, const scope_list& scopes_before, std::size_t first_field);

  void add_columns_before(body_draft& draft, const item_list& shape);
  [[nodiscard]] body plain_item(const item_list& shape, const body_draft& draft);
  [[nodiscard]] body marked_item(const item_list& shape, const body_draft& draft);
  [[nodiscard]] std::map<std::string, body> value_cases(const collected_items& items,
                                                        std::uint32_t key_offset,
                                                        std::uint32_t key_width,
                                                        std::uint32_t depth);
  [[nodiscard]] std::optional<item_list> known_list(const body_draft& draft) const;
  [[nodiscard]] std::optional<item_list> inner_list(const body_draft& draft) const;
  void remember_shape(const item_list& shape);

  /// Describes the next `width` bytes of every scope as the length of the element behind them.
  [[nodiscard]] field length_of_next(const body_draft& draft, std::uint32_t width,
                                     byte_order order) const;

  /// Cuts the next `size` bytes of every scope into fields and moves the scopes behind them.
  /// With `is_open_ended` the last field may take the rest of the scopes, which finishes the draft.
  void add_columns(body_draft& draft, std::uint32_t size, bool is_open_ended = false);
  void add_rest(body_draft& draft);
  [[nodiscard]] bool stopped() const { return context_.stop.stop_requested(); }

  const builder_context& context_;
  std::vector<item_list> known_lists_;
  std::vector<item_list> known_shapes_;  // of the lists found so far; `begin` is not used
  std::optional<text_prefix> prefix_;
  std::uint64_t cut_columns_ = 0;
  std::vector<pinned_field> pins_;  // of the message type that is being built
};

}  // namespace troupe::grammar
