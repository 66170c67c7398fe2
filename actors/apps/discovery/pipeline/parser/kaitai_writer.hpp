#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

namespace troupe::parser {

/// One type of a .ksy file while it is being written. Its attribute names are unique.
struct kaitai_type {
  std::string name;
  std::string doc;
  std::vector<std::string> params;  // "name" for a parameter of type s4, otherwise "name:type"
  std::string seq;                  // finished lines
  std::string instances;
  unique_names names;

  explicit kaitai_type(std::string type_name, std::vector<std::string> type_params = {});

  /// Adds an attribute with these lines. Returns its name, which is unique.
  std::string attribute(std::string_view preferred_name, const std::vector<std::string>& lines);
  std::string instance(std::string_view preferred_name, const std::vector<std::string>& lines);
};

/// Writes a .ksy file. Only `to_kaitai` uses this class.
///
/// If the end of a leaf must be searched for, a *probe* finds it: an instance that reads ahead from
/// the current position and whose `size` is the size of the attribute. A terminator would be
/// shorter, but the JavaScript runtime 0.11 skips a byte after a terminator that belongs to the
/// attribute.
class kaitai_writer {
 public:
  [[nodiscard]] std::string write(const format& format, std::string_view protocol_name);

 private:
  /// The body that is being written.
  struct body_context {
    const body& elements;
    std::set<std::uint32_t> referenced;  // elements that sizes, counts and choices refer to
    std::vector<std::string> ids;        // names of the elements written so far
    kaitai_type type;
    bool is_message = false;  // the body is that of a message type, so its stream is the message
  };

  /// The rule of a checksum, and the size and byte order of its field.
  using checksum_layout = std::tuple<checksum_relation, std::uint32_t, byte_order>;

  std::string body_type(std::string_view preferred_name, const body& elements, std::string_view doc,
                        bool is_message = false);
  std::string write_node(const field& f, body_context& context);
  std::string write_node(const list& l, body_context& context);
  std::string write_node(const choice& c, body_context& context);
  std::string write_node(const ber_tree& b, body_context& context);
  std::string write_node(const text_lines& t, body_context& context);
  std::string write_node(const name_chain& n, body_context& context);

  std::vector<std::string> field_lines(const field& f, body_context& context);
  std::vector<std::string> until_lines(const field& f, body_context& context);
  std::vector<std::string> list_lines(const list& l, std::string_view owner,
                                      const std::string& count);
  std::string case_expression(const choice& c, body_context& context);
  [[nodiscard]] static std::string number_expression(std::uint32_t element_index,
                                                     const body_context& context);
  [[nodiscard]] static std::string size_expression(const size_rule& rule,
                                                   const body_context& context);

  // These functions return the name of a helper type and write the type when it is first used.
  bool is_first_use(std::string_view name);
  std::string mark_type();
  std::string flag_type();
  std::string until_type(std::string_view delimiter);
  std::string name_type();
  std::string checksum_type(const field& checksum);
  std::string ber_type();
  std::string ber_enter_type(std::uint32_t depth);
  std::string words_type();
  std::string run_type(std::string_view set, bool inside);
  std::string line_type(const text_lines& t, text_lines::style line_style);
  std::string word_line_type();
  std::string token_line_type(const text_lines& t);
  std::string named_line_type(const text_lines& t);
  std::string named_step_type(std::string_view separators, const std::string& suffix);
  std::string parameters_type(std::string_view separators, const std::string& suffix);

  void write_selector(const format& format, const std::vector<std::string>& types,
                      kaitai_type& root);
  void keyword_instance(const keyword& type_keyword, std::size_t number, kaitai_type& root);

  void finish(const kaitai_type& type);

  std::vector<std::string> written_;
  std::set<std::string, std::less<>> helpers_;
  std::vector<checksum_layout> checksums_;  // by the number of their helper type
  unique_names type_names_;
};

/// Whether the field is a checksum of a fixed size whose value has at most 32 bits.
[[nodiscard]] bool can_verify_in_kaitai(const field& checksum);

/// The bytes as a Kaitai expression, such as "[1, 2]".
[[nodiscard]] std::string byte_array(std::string_view bytes);

/// Writes the expression "a ? 0 : b ? 1 : fallback", where "a ? 0" and "b ? 1" are the steps. It is
/// split into instances of a few steps each, because compilers read nested expressions by
/// recursion. Returns the name of the first instance.
[[nodiscard]] std::string chain(const std::vector<std::string>& steps, std::string fallback,
                                std::string_view preferred_name, kaitai_type& type);

/// An expression that is true if the keyword has this value.
[[nodiscard]] std::string keyword_condition(const keyword& type_keyword, std::size_t number,
                                            const std::string& value);

/// An expression that compares bytes. `value` may be empty.
[[nodiscard]] std::string same_bytes(const std::string& expression, const std::string& value);

}  // namespace troupe::parser
