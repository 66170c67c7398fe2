// Writes the part of a .ksy file that selects the type of a message.

#include "actors/apps/discovery/pipeline/parser/kaitai_writer.hpp"

namespace troupe::parser {

std::string chain(const std::vector<std::string>& steps, std::string fallback,
                  std::string_view preferred_name, kaitai_type& type) {
  constexpr std::size_t max_steps = 8;
  auto remaining = steps.size();
  while (remaining > 0) {
    const auto from = remaining > max_steps ? remaining - max_steps : 0;
    std::string expression;
    for (auto i = from; i < remaining; ++i) expression.append(steps[i]).append(" : ");
    fallback =
        type.instance(preferred_name, {"value: " + parser::quoted(expression.append(fallback))});
    remaining = from;
  }
  return fallback;
}

void kaitai_writer::write_selector(const format& format, const std::vector<std::string>& types,
                                   kaitai_type& root) {
  const auto& selector = format.type_selector;
  for (std::size_t i = 0; i < selector.keywords.size(); ++i)
    keyword_instance(selector.keywords[i], i, root);
  std::vector<std::string> steps;
  // The longest tuples come first, as in `select_type`.
  for (auto tuple_size = selector.keywords.size() + 1; tuple_size-- > 0;) {
    for (const auto& [tuple, type] : selector.types) {
      if (tuple.size() != tuple_size) continue;
      std::string condition;
      for (std::size_t i = 0; i < tuple.size(); ++i)
        condition += (i == 0 ? "" : " and ") + keyword_condition(selector.keywords[i], i, tuple[i]);
      steps.push_back((condition.empty() ? "true" : condition) + " ? " + std::to_string(type));
    }
  }
  const auto type_expression =
      chain(steps, std::to_string(selector.fallback), "message_type", root);
  std::vector<std::string> lines{"type:", "  switch-on: " + parser::quoted(type_expression),
                                 "  cases:"};
  for (std::size_t i = 0; i < types.size(); ++i)
    lines.push_back("    " + std::to_string(i) + ": " + types[i] + "(0)");
  root.attribute("message", lines);
}

/// A type that enters `depth` constructed elements. `found` is the tag there, or -1 if there is
/// none.
std::string kaitai_writer::ber_enter_type(std::uint32_t depth) {
  auto name = "helper_ber_enter_" + std::to_string(depth);
  if (!is_first_use(name)) return name;
  kaitai_type tag(name);
  tag.attribute("first", {"type: u1"});
  if (depth == 0) {
    tag.instance("found", {"value: first"});
    finish(tag);
    return name;
  }
  tag.attribute("number", {"type: u1", "repeat: until", "repeat-until: _ < 128 or _io.eof",
                           "if: (first & 32) != 0 and (first & 31) == 31 and not _io.eof"});
  const auto inner = "helper_ber_enter_length_" + std::to_string(depth);
  tag.attribute("goes_on", {"type: " + flag_type() + "((first & 32) != 0 and not _io.eof)"});
  tag.attribute("inner", {"type: " + inner, "if: goes_on.on"});
  tag.instance("found", {"value: " + parser::quoted("goes_on.on ? inner.found : -1")});
  finish(tag);

  kaitai_type length(inner);
  length.attribute("length", {"type: u1"});
  length.attribute("fits", {"type: " + flag_type() +
                            "(length < 128 or (length > 128 and length <= 132 and "
                            "_io.size - _io.pos >= length - 128))"});
  length.attribute("number", {"size: length - 128", "if: fits.on and length > 128"});
  length.attribute("goes_on", {"type: " + flag_type() + "(fits.on and not _io.eof)"});
  length.attribute("inner", {"type: " + ber_enter_type(depth - 1), "if: goes_on.on"});
  length.instance("found", {"value: " + parser::quoted("goes_on.on ? inner.found : -1")});
  finish(length);
  return name;
}

std::string kaitai_writer::words_type() {
  constexpr std::string_view blanks = " \t\r\n";
  if (!is_first_use("helper_message_words")) return "helper_message_words";
  kaitai_type word("helper_message_word");
  word.instance("blank_probe", {"pos: _io.pos", "type: " + run_type(blanks, true)});
  word.instance("text_probe", {"pos: _io.pos", "type: " + run_type(blanks, false)});
  word.attribute("blanks", {"size: " + parser::quoted("_io.eof ? 0 : blank_probe.size")});
  word.attribute("text", {"size: " + parser::quoted("_io.eof ? 0 : text_probe.size")});
  finish(word);
  kaitai_type words("helper_message_words");
  words.attribute("words", {"type: helper_message_word", "repeat: eos"});
  finish(words);
  return words.name;
}

void kaitai_writer::keyword_instance(const keyword& type_keyword, std::size_t number,
                                     kaitai_type& root) {
  const auto offset = std::to_string(type_keyword.offset);
  const auto width = std::to_string(type_keyword.width);
  const auto name = "keyword_" + std::to_string(number);
  switch (type_keyword.from) {
    case keyword::source::bytes: root.instance(name, {"pos: " + offset, "size: " + width}); break;
    case keyword::source::word: root.instance(name, {"pos: 0", "type: " + words_type()}); break;
    case keyword::source::tag:
      root.instance(name, {"pos: " + width, "type: " + ber_enter_type(type_keyword.offset)});
      break;
    case keyword::source::direction:
    case keyword::source::length:
    case keyword::source::size: break;
  }
}

namespace {

std::string bytes_condition(const keyword& type_keyword, const std::string& name,
                            const std::string& value) {
  const auto end = std::to_string(std::uint64_t{type_keyword.offset} + type_keyword.width);
  if (type_keyword.width == 0) return value.empty() ? "true" : "false";
  if (value.empty()) return "_io.size < " + end;
  return "(_io.size >= " + end + " and " + same_bytes(name, value) + ')';
}

std::string word_condition(const keyword& type_keyword, const std::string& name,
                           const std::string& value) {
  const auto index = std::to_string(type_keyword.offset);
  const auto exists = name + ".words.size > " + index;
  const auto equal = same_bytes(name + ".words[" + index + "].text", value);
  return value.empty() ? "(not (" + exists + ") or " + equal + ')'
                       : '(' + exists + " and " + equal + ')';
}

std::string size_condition(std::uint32_t bits) {
  if (bits == 0) return "_io.size == 0";
  return "(_io.size >= " + std::to_string(std::uint64_t{1} << (bits - 1)) + " and _io.size < " +
         std::to_string(std::uint64_t{1} << bits) + ')';
}

std::string tag_condition(const keyword& type_keyword, const std::string& name,
                          const std::string& value) {
  const auto begin = std::to_string(type_keyword.width);
  if (value.empty()) return "(_io.size <= " + begin + " or " + name + ".found == -1)";
  return "(_io.size > " + begin + " and " + name +
         ".found == " + std::to_string(static_cast<std::uint8_t>(value[0])) + ')';
}

}  // namespace

std::string keyword_condition(const keyword& type_keyword, std::size_t number,
                              const std::string& value) {
  const auto name = "keyword_" + std::to_string(number);
  const std::uint32_t byte_value = value.size() == 1 ? static_cast<std::uint8_t>(value[0]) : 256;
  switch (type_keyword.from) {
    case keyword::source::bytes: return bytes_condition(type_keyword, name, value);
    case keyword::source::word: return word_condition(type_keyword, name, value);
    case keyword::source::direction:
      return byte_value > 1    ? "false"
             : byte_value == 1 ? "server_to_client"
                               : "not server_to_client";
    case keyword::source::length:
      return byte_value > 255 ? "false"
                              : (byte_value == 255 ? "_io.size >= " : "_io.size == ") +
                                    std::to_string(byte_value);
    case keyword::source::size: return byte_value > 63 ? "false" : size_condition(byte_value);
    case keyword::source::tag:
      return value.size() > 1 ? "false" : tag_condition(type_keyword, name, value);
  }
  return "false";
}

}  // namespace troupe::parser
