#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/parser/parse_tree.hpp"

namespace troupe::parser {

/// Reads one message with a format that has passed `check_format`. Only `parser` uses this class.
///
/// The functions that read a part of the message advance the `offset` of their scope. They return
/// false if the format does not fit. The tree then contains the first error, and reading stops.
class message_reader {
 public:
  message_reader(parse_tree& out, std::span<const std::uint8_t> bytes) noexcept
      : out_(out), bytes_(bytes) {}

  /// Reads the whole message. The bytes that no element explains become the leaf "unparsed".
  void read_message(const body& elements);

 private:
  /// The range of bytes that is still to be read.
  struct byte_scope {
    std::uint32_t offset = 0;
    std::uint32_t end = 0;

    [[nodiscard]] std::uint32_t left() const noexcept { return end - offset; }
  };

  /// The body that is being read, with its position in the message and in the tree.
  struct body_context {
    const body& elements;
    std::uint32_t first_extent;
    std::uint32_t start;  // offset of the body
    std::uint32_t parent;
    std::uint32_t depth;
  };

  bool read_body(const body& elements, byte_scope& scope, std::uint32_t parent,
                 std::uint32_t depth);
  bool read_element(const element& element, std::uint32_t index, byte_scope& scope,
                    const body_context& context);

  bool read_node(const field& f, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);
  bool read_node(const list& l, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);
  bool read_node(const choice& c, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);
  bool read_node(const ber_tree& b, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);
  bool read_node(const text_lines& t, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);
  bool read_node(const name_chain& n, parse_tree::extent& extent, byte_scope& scope,
                 const body_context& context);

  bool read_items(const list& l, std::uint32_t& count, byte_scope& scope,
                  const body_context& context);
  bool read_item(const list& l, std::uint32_t index, byte_scope& scope,
                 const body_context& context);
  bool read_ber_element(byte_scope& scope, std::uint32_t parent, std::uint32_t depth);
  bool read_ber_value(std::uint8_t tag, bool constructed, byte_scope value, std::uint32_t parent,
                      std::uint32_t depth);
  bool read_line(text_lines::style style, const text_lines& t, byte_scope scope,
                 std::uint32_t ending_size, std::uint32_t parent);
  void read_words(byte_scope scope, std::uint32_t parent);
  bool read_tokens(const text_lines& t, byte_scope scope, std::uint32_t parent);
  bool read_parameters(const text_lines& t, byte_scope scope, std::uint32_t parent);
  void add_token(byte_scope& scope, std::uint32_t size, bool is_value, std::uint32_t index,
                 std::uint32_t parent);
  [[nodiscard]] bool has_name(const text_lines& t, byte_scope scope) const;
  [[nodiscard]] bool has_parameters(byte_scope scope) const;
  [[nodiscard]] std::uint32_t run_length(const text_lines& t, byte_scope scope,
                                         bool of_separators) const;

  /// The size of an element in bytes according to its rule, or `nullopt` after an error.
  std::optional<std::uint32_t> size_of(const size_rule& rule, std::string_view name,
                                       const byte_scope& scope, const body_context& context);
  std::optional<std::uint32_t> counted_size(const size_rule& rule, std::string_view name,
                                            const byte_scope& scope, const body_context& context);
  [[nodiscard]] std::uint32_t size_until(std::string_view delimiter, const byte_scope& scope) const;
  [[nodiscard]] std::uint64_t number_of(std::uint32_t element_index,
                                        const body_context& context) const;
  [[nodiscard]] std::span<const std::uint8_t> bytes_of(std::uint32_t element_index,
                                                       const body_context& context) const;

  /// Reads a list or choice with `read_inner`. If its size is inlined, it is read in the enclosing
  /// scope. Otherwise it has a scope of its own and must use all bytes of it.
  template <class ReadInner>
  bool read_scoped(const size_rule& rule, std::string_view name, byte_scope& scope,
                   const body_context& context, ReadInner read_inner);

  void add(const byte_scope& scope, std::uint32_t size, field_kind kind, std::string_view name,
           std::uint32_t parent, const field* source = nullptr,
           std::uint32_t index = parse_tree::none);
  std::uint32_t add_path_node(std::uint32_t parent, std::string_view name,
                              std::uint32_t index = parse_tree::none);
  bool fail(std::uint32_t offset, std::uint32_t parent, std::string_view name, std::string reason,
            std::uint32_t index = parse_tree::none);
  bool count_elements(std::size_t count, const byte_scope& scope, std::uint32_t parent);

  parse_tree& out_;
  std::span<const std::uint8_t> bytes_;
  std::size_t element_count_ = 0;
};

}  // namespace troupe::parser
