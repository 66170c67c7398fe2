// Writes the elements that describe themselves into a .ksy file: text lines, name chains and BER.

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/kaitai_writer.hpp"

namespace troupe::parser {

namespace {

using style = text_lines::style;

/// An expression that is true if `byte`, also an expression, is one of the separators.
std::string is_one_of(std::string_view separators, const std::string& byte) {
  const auto text = join(as_bytes(separators), " or ",
                         [&](int separator) { return byte + " == " + std::to_string(separator); });
  return text.empty() ? "false" : '(' + text + ')';
}

}  // namespace

bool kaitai_writer::is_first_use(std::string_view name) { return helpers_.emplace(name).second; }

std::string kaitai_writer::mark_type() {
  if (is_first_use("helper_mark")) finish(kaitai_type("helper_mark", {"at"}));
  return "helper_mark(_io.pos)";
}

std::string kaitai_writer::flag_type() {
  if (is_first_use("helper_flag")) finish(kaitai_type("helper_flag", {"on:bool"}));
  return "helper_flag";
}

std::string kaitai_writer::until_type(std::string_view delimiter) {
  std::string name = "helper_until";
  for (const char byte : delimiter) name += '_' + std::to_string(static_cast<std::uint8_t>(byte));
  if (!is_first_use(name)) return name;
  kaitai_type probe(name);
  const auto count = delimiter.size();
  std::string found = "bytes.size >= " + std::to_string(count);
  for (std::size_t back = 1; back <= count; ++back)
    found += " and bytes[bytes.size - " + std::to_string(back) +
             "] == " + std::to_string(static_cast<std::uint8_t>(delimiter[count - back]));
  probe.attribute("bytes", {"type: u1", "repeat: until",
                            "repeat-until: " + parser::quoted("_io.eof or (" + found + ')')});
  probe.instance("size", {"value: bytes.size"});
  finish(probe);
  return name;
}

std::string kaitai_writer::write_node(const name_chain& n, body_context& context) {
  const auto probe =
      context.type.instance(n.name + "_probe", {"pos: _io.pos", "type: " + name_type()});
  return context.type.attribute(n.name, {"size: " + probe + ".size"});
}

std::string kaitai_writer::name_type() {
  if (!is_first_use("helper_name")) return "helper_name";
  kaitai_type label("helper_label");
  label.attribute("head", {"type: u1"});
  label.attribute("text", {"size: " + parser::quoted("head >= 192 ? 1 : head")});
  finish(label);
  kaitai_type name("helper_name");
  name.attribute("begin", {"type: " + mark_type()});
  name.attribute("labels", {"type: helper_label", "repeat: until",
                            "repeat-until: _.head == 0 or _.head >= 192"});
  name.attribute("end", {"type: " + mark_type()});
  name.instance("size", {"value: end.at - begin.at"});
  finish(name);
  return "helper_name";
}

std::string kaitai_writer::write_node(const text_lines& t, body_context& context) {
  const auto first = line_type(t, t.first_line);
  auto id = context.type.attribute(t.name, {"type: " + first, "if: not _io.eof"});
  context.type.attribute(t.name + "_more", {"type: " + line_type(t, t.other_lines), "repeat: eos"});
  return id;
}

std::string kaitai_writer::line_type(const text_lines& t, text_lines::style line_style) {
  if (line_style == style::words) return word_line_type();
  if (line_style == style::delimited) return token_line_type(t);
  if (line_style == style::named) return named_line_type(t);
  const auto is_whole = line_style == style::whole;
  std::string name = is_whole ? "helper_whole_line" : "helper_rest";
  if (!is_first_use(name)) return name;
  kaitai_type line(name);
  if (is_whole) {
    line.instance("probe", {"pos: _io.pos", "type: " + until_type("\n")});
    line.attribute("line", {"size: probe.size"});
  } else {
    line.attribute("rest", {"size-eos: true"});
  }
  finish(line);
  return name;
}

namespace {

/// Adds the attributes of a line: the content, which has the type `content`, and the line ending.
void cut_line(kaitai_type& line, const std::string& content) {
  line.instance("probe", {"pos: _io.pos", "terminator: 10", "include: true", "eos-error: false"});
  line.instance("has_end", {"value: probe[probe.length - 1] == 10"});
  line.instance("has_return",
                {"value: probe.length > 1 and probe[probe.length - 2] == 13 and has_end"});
  line.instance("ending_size", {"value: " + parser::quoted("has_return ? 2 : has_end ? 1 : 0")});
  line.attribute("content", {"size: probe.length - ending_size", "type: " + content});
  line.attribute("ending", {"size: ending_size"});
}

}  // namespace

std::string kaitai_writer::run_type(std::string_view set, bool inside) {
  std::string name = inside ? "helper_inside" : "helper_outside";
  for (const char byte : set) name += '_' + std::to_string(static_cast<std::uint8_t>(byte));
  if (!is_first_use(name)) return name;
  kaitai_type run(name);
  const auto stops = [&](const std::string& byte) {
    return (inside ? "not " : "") + is_one_of(set, byte);
  };
  run.attribute("bytes", {"type: u1", "repeat: until",
                          "repeat-until: " + parser::quoted("_io.eof or " + stops("_"))});
  run.instance(
      "size", {"value: " + parser::quoted(stops("bytes.last") + " ? bytes.size - 1 : bytes.size")});
  finish(run);
  return name;
}

std::string kaitai_writer::word_line_type() {
  if (!is_first_use("helper_word_line")) return "helper_word_line";
  kaitai_type words("helper_words");
  words.instance("word_probe", {"pos: _io.pos", "type: " + run_type(" \t", false)});
  words.instance("space_probe", {"pos: _io.pos", "type: " + run_type(" \t", true)});
  words.attribute("word", {"size: " + parser::quoted("_io.eof ? 0 : word_probe.size")});
  words.attribute("space", {"size: " + parser::quoted("_io.eof ? 0 : space_probe.size")});
  words.attribute("rest", {"size-eos: true"});
  finish(words);
  kaitai_type line("helper_word_line");
  cut_line(line, "helper_words");
  finish(line);
  return line.name;
}

std::string kaitai_writer::token_line_type(const text_lines& t) {
  std::string suffix = "of";
  for (const char separator : t.separators)
    suffix += '_' + std::to_string(static_cast<std::uint8_t>(separator));
  auto name = "helper_token_line_" + suffix;
  if (!is_first_use(name)) return name;
  const auto differs_from_first = [&t](const std::string& byte) {
    const auto is_separator = is_one_of(t.separators, byte);
    const auto first_is_separator = is_one_of(t.separators, "bytes.first");
    return "((" + is_separator + " and not " + first_is_separator + ") or (" + first_is_separator +
           " and not " + is_separator + "))";
  };
  kaitai_type run("helper_run_" + suffix);
  run.attribute("bytes",
                {"type: u1", "repeat: until",
                 "repeat-until: " + parser::quoted("_io.eof or " + differs_from_first("_"))});
  run.instance("size", {"value: " + parser::quoted(differs_from_first("bytes.last") +
                                                   " ? bytes.size - 1 : bytes.size")});
  finish(run);
  kaitai_type token("helper_token_" + suffix);
  token.instance("probe", {"pos: _io.pos", "type: " + run.name});
  token.attribute("token", {"size: probe.size"});
  finish(token);
  kaitai_type tokens("helper_tokens_" + suffix);
  tokens.attribute("tokens", {"type: " + token.name, "repeat: eos"});
  finish(tokens);
  kaitai_type line(name);
  cut_line(line, tokens.name);
  finish(line);
  return name;
}

// The type of a name and the separators after it. `goes_on` is true if another name follows.
std::string kaitai_writer::named_step_type(std::string_view separators, const std::string& suffix) {
  const auto outside = run_type(separators, false);
  kaitai_type ahead("helper_name_ahead" + suffix);
  ahead.instance("probe", {"pos: _io.pos", "type: " + outside, "if: not _io.eof"});
  ahead.instance("is_name", {"value: " +
                             parser::quoted("_io.eof ? false : probe.size > 0 and "
                                            "probe.size < probe.bytes.size and "
                                            "(probe.bytes.last == 58 or probe.bytes.last == 61)")});
  ahead.instance("size", {"value: " + parser::quoted("is_name ? probe.size : 0")});
  finish(ahead);
  kaitai_type step("helper_named_step" + suffix);
  step.instance("name_ahead", {"pos: _io.pos", "type: " + ahead.name});
  step.attribute("name", {"size: name_ahead.size"});
  step.instance("run_ahead",
                {"pos: _io.pos", "type: " + run_type(separators, true), "if: not _io.eof"});
  step.attribute("separators", {"size: " + parser::quoted("_io.eof ? 0 : run_ahead.size")});
  step.attribute("next", {"type: " + ahead.name});
  step.instance("goes_on", {"value: next.is_name"});
  finish(step);
  return step.name;
}

std::string kaitai_writer::parameters_type(std::string_view separators, const std::string& suffix) {
  const auto step = named_step_type(separators, suffix);
  kaitai_type between("helper_between" + suffix);
  between.attribute("begin", {"type: " + mark_type()});
  between.attribute("steps", {"type: " + step, "repeat: until", "repeat-until: not _.goes_on"});
  between.attribute("end", {"type: " + mark_type()});
  between.instance("size", {"value: end.at - begin.at"});
  finish(between);
  kaitai_type parameter("helper_parameter" + suffix);
  parameter.instance("between", {"pos: _io.pos", "type: " + between.name});
  parameter.attribute("separator", {"size: between.size"});
  parameter.instance("value_ahead",
                     {"pos: _io.pos", "type: " + run_type(separators, false), "if: not _io.eof"});
  parameter.attribute("token", {"size: " + parser::quoted("_io.eof ? 0 : value_ahead.size")});
  finish(parameter);
  kaitai_type parameters("helper_parameters" + suffix);
  parameters.attribute("parameters", {"type: " + parameter.name, "repeat: eos"});
  finish(parameters);
  return parameters.name;
}

std::string kaitai_writer::named_line_type(const text_lines& t) {
  const auto tokens = token_line_type(t);
  const auto suffix = tokens.substr(std::string_view("helper_token_line").size());
  auto name = "helper_named_line" + suffix;
  if (!is_first_use(name)) return name;
  kaitai_type parameter_line("helper_parameter_line" + suffix);
  cut_line(parameter_line, parameters_type(t.separators, suffix));
  finish(parameter_line);
  kaitai_type line(name);
  line.instance("probe", {"pos: _io.pos", "terminator: 10", "include: true", "eos-error: false"});
  auto terminators = t.separators;
  // The probe must not read beyond the end of the line.
  if (terminators.find('\n') == std::string::npos) terminators += '\n';
  line.instance("name_probe", {"pos: _io.pos", "type: " + run_type(terminators, false)});
  line.instance("marks_probe", {"pos: _io.pos", "type: " + run_type("<=\n", false)});
  line.instance("has_name", {"value: name_probe.size > 0 and name_probe.size < probe.length and "
                             "probe[name_probe.size] == 58"});
  line.instance("is_plain", {"value: marks_probe.size >= probe.length or "
                             "probe[marks_probe.size] == 10"});
  line.attribute("line", {"size: probe.length", "if: has_name and is_plain"});
  line.attribute("named", {"type: " + parameter_line.name, "if: has_name and not is_plain"});
  line.attribute("others", {"type: " + tokens, "if: not has_name"});
  finish(line);
  return name;
}

std::string kaitai_writer::write_node(const ber_tree& b, body_context& context) {
  return context.type.attribute(b.name, {"type: " + ber_type()});
}

std::string kaitai_writer::ber_type() {
  if (!is_first_use("helper_ber")) return "helper_ber";
  kaitai_type tag("helper_ber_tag");
  tag.attribute("begin", {"type: " + mark_type()});
  tag.attribute("first", {"type: u1"});
  tag.attribute("number",
                {"type: u1", "repeat: until", "repeat-until: _ < 128", "if: (first & 31) == 31"});
  tag.attribute("end", {"type: " + mark_type()});
  tag.instance("size", {"value: end.at - begin.at"});
  finish(tag);

  kaitai_type element("helper_ber_element");
  element.instance("probe", {"pos: _io.pos", "type: helper_ber_tag"});
  element.instance("is_constructed", {"value: (probe.first & 32) != 0"});
  element.instance("is_bits", {"value: probe.first == 3 and value_size > 0"});
  std::string size = "length < 128 ? length : ";
  std::string sum;
  for (int width = 1; width <= 4; ++width) {
    if (!sum.empty()) sum.insert(0, 1, '(').append(") * 256 + ");
    sum.append("length_number[").append(std::to_string(width - 1)).append("]");
    size.append("length == ").append(std::to_string(128 + width));
    size.append(" ? ").append(sum).append(" : ");
  }
  element.instance("value_size", {"value: " + parser::quoted(size + '0')});
  element.attribute("tag", {"size: probe.size"});
  element.attribute("length", {"type: u1"});
  element.attribute("length_number", {"size: length & 127", "if: length >= 128"});
  element.attribute("children", {"size: value_size", "type: helper_ber", "if: is_constructed"});
  element.attribute("unused_bits", {"type: u1", "if: is_bits"});
  element.attribute("value", {"size: " + parser::quoted("is_bits ? value_size - 1 : value_size"),
                              "if: not is_constructed"});
  finish(element);

  kaitai_type tree("helper_ber");
  tree.attribute("elements", {"type: helper_ber_element", "repeat: eos"});
  finish(tree);
  return tree.name;
}

}  // namespace troupe::parser
