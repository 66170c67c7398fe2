#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/discovery/checksum.hpp>

namespace troupe {

// An inferred message format as plain data. The parser stage executes it, the exporters print it,
// and the validator checks messages against it.
//
//     format -- selector --> message_type --> body, a list of elements:
//
//       field         one leaf: a run of bytes with one meaning
//       list          a body that is repeated
//       choice        one of several bodies, selected by an earlier field
//       ber_tree      ASN.1 BER: tag, length and value, nested
//       text_lines    lines that are split into words or tokens
//       name_chain    length-prefixed labels, as in a DNS name: one leaf
//
// A body is read inside a *scope*, which is a range of bytes of one message. The outermost scope is
// the whole message. It is a parse error if a body ends before its scope does, or needs more bytes
// than the scope has. Reading stops there, and the rest of the message becomes one leaf named
// "unparsed". The leaves of a message therefore always cover every byte exactly once. An empty
// element has no leaf.
//
// Sizes and counts refer to an element by its number. That element is an earlier field of the same
// body with a fixed size of 1 to 8 bytes. It is read as an unsigned integer in the field's byte
// order.

enum class byte_order : std::uint8_t { big, little };

enum class field_kind : std::uint8_t {
  constant,     // always the same bytes
  enumeration,  // few values, all of them listed
  flags,        // independent bits
  length,       // the size in bytes of another part of the message
  count,        // the number of items of another part of the message
  sequence,     // increases by a step from message to message of one flow and direction
  checksum,     // a function of other bytes
  timestamp,    // changes with the capture time
  id,           // identifies a request, session or object; the answer often repeats it
  ipv4,
  ipv6,
  mac,
  number,  // an integer of unknown meaning
  real,    // IEEE 754
  text,
  opaque,   // unexplained, or without inner structure (compressed, encrypted)
  padding,  // fills up to a boundary
};

[[nodiscard]] std::string_view to_string(field_kind kind) noexcept;

/// Determines where a field, or the scope of a choice or list, ends.
struct size_rule {
  enum class method : std::uint8_t {
    fixed,  // `bytes` bytes
    rest,   // to the end of the scope, minus `bytes` bytes that are reserved for what follows
    // unit * value + bias bytes, with the value of element number `length_field` of the same body.
    counted,
    // Up to and including `delimiter`, or to the end of the scope if there is no delimiter.
    until,
    // Up to the next multiple of `bytes`, counted from the start of the enclosing body.
    align,
    // For choice and list only: there is no separate scope, the enclosing scope continues.
    inlined,
  };

  method kind = method::fixed;
  std::uint32_t bytes = 0;
  std::uint32_t length_field = 0;
  std::uint32_t unit = 1;
  std::int64_t bias = 0;
  std::string delimiter;
  // For `until` with a delimiter of one byte: the field ends before the delimiter.
  bool excludes_delimiter = false;

  friend bool operator==(const size_rule&, const size_rule&) = default;
};

/// One value of a constant or enumeration, as the bytes on the wire.
struct known_value {
  std::string bytes;
  std::uint64_t seen = 0;  // number of messages with this value

  friend bool operator==(const known_value&, const known_value&) = default;
};

/// The meaning of a length or count field: unit * value + bias equals the size of what is covered.
struct length_relation {
  enum class covers : std::uint8_t {
    message,  // the whole message, in bytes
    rest,     // the bytes from the end of this field to the end of the message
    element,  // the bytes of the element number `target` of the same body
    items,    // the number of items of the list that is element number `target` of the same body
  };

  covers covered = covers::rest;
  std::uint32_t target = 0;
  std::uint32_t unit = 1;
  std::int64_t bias = 0;

  friend bool operator==(const length_relation&, const length_relation&) = default;
};

/// How the bytes of a field give a quantity: factor * number + bias.
struct number_format {
  enum class digits : std::uint8_t {
    binary,
    bcd,      // two decimal digits in each byte
    hex,      // each byte of the number is written as two hexadecimal characters
    decimal,  // text such as "-21.5"
  };

  digits written = digits::binary;
  bool is_signed = false;  // two's complement
  double factor = 1;
  double bias = 0;

  friend bool operator==(const number_format&, const number_format&) = default;
};

/// One leaf of a format.
struct field {
  std::string name;  // unique within its body; [a-z][a-z0-9_]*
  field_kind kind = field_kind::opaque;
  size_rule size;
  byte_order order = byte_order::big;  // for numbers
  // A constant has one value. An enumeration has all observed values, the most frequent first.
  std::vector<known_value> values;
  // For constants and enumerations: the probability, 0..1, that the next message has a value that
  // is not listed. If it is absent, the validator estimates it from `values`. For a checksum
  // that some flows or sizes compute differently: the fraction of the messages in which it fails.
  std::optional<double> unlisted;
  std::optional<std::uint64_t> minimum;  // observed range of numbers of at most 8 bytes
  std::optional<std::uint64_t> maximum;
  std::optional<length_relation> measures;  // for length and count
  std::optional<checksum_relation> sums;    // for checksum
  std::optional<std::int64_t> step;         // for sequence: the usual difference
  double confidence = 0;                    // 0..1 that the boundaries and the kind are right
  // For people: "equals the bytes that follow in 998 of 1000 messages".
  std::vector<std::string> evidence;
  number_format number = {};
  // For people, what the field contains: "seconds since 1970: 2024-01-15 10:00:00 to 10:08:20".
  std::string meaning = {};

  friend bool operator==(const field&, const field&) = default;
};

struct element;
using body = std::vector<element>;

/// A body that is repeated. The list ends in one of three ways: at the end of its scope, after the
/// number of items that the earlier element `count_field` of the same body contains, or when an
/// item begins with the byte `end_mark`. That byte is then a separate leaf, and such a list also
/// ends with its scope. `count_field` and `end_mark` exclude each other. Every item has at least
/// one byte. A list or choice that is not inlined has a separate scope and must consume all of it.
struct list {
  std::string name;
  body item;
  size_rule size = {.kind = size_rule::method::inlined,
                    .bytes = 0,
                    .length_field = 0,
                    .unit = 1,
                    .bias = 0,
                    .delimiter = {}};  // inlined, rest, counted or fixed
  std::optional<std::uint32_t> count_field;
  std::optional<std::uint8_t> end_mark;
  double confidence = 0;
  std::vector<std::string> evidence;

  friend bool operator==(const list&, const list&) = default;
};

/// One of several bodies, selected by the bytes of element number `on` of the same body, which is
/// an earlier field.
struct choice {
  std::string name;
  std::uint32_t on = 0;
  std::map<std::string, body> cases;  // key: the bytes of the field on the wire
  body otherwise;                     // for values without a case
  size_rule size = {.kind = size_rule::method::inlined,
                    .bytes = 0,
                    .length_field = 0,
                    .unit = 1,
                    .bias = 0,
                    .delimiter = {}};  // inlined, rest, counted or fixed

  friend bool operator==(const choice&, const choice&) = default;
};

/// ASN.1 BER (ITU-T X.690 section 8), up to the end of the scope. The leaves of an element are its
/// tag, its length and, if it is primitive, its value. The first byte of a long-form length is a
/// separate leaf, and so is the first byte of the value of a BIT STRING (tag 3). Indefinite
/// lengths, and lengths whose number has more than 4 bytes, are errors.
struct ber_tree {
  std::string name;
  double confidence = 0;
  std::vector<std::string> evidence;
  std::vector<known_value> tags = {};   // first bytes of elements; `seen` counts messages
  std::optional<double> unlisted = {};  // probability that the next message has another one, 0..1

  friend bool operator==(const ber_tree&, const ber_tree&) = default;
};

/// Text up to the end of the scope. A line ends with LF, with CR LF, or with the scope.
struct text_lines {
  enum class style : std::uint8_t {
    whole,  // one leaf for each line, including its line ending
    // Leaves: the first word, the spaces and tabs after it, the rest of the line, the line ending.
    // A line that begins with spaces has no first word.
    words,
    // Leaves: every maximal run of bytes outside `separators`, every maximal run of bytes inside
    // `separators`, and the line ending.
    delimited,
    rest,  // one leaf for this line and everything after it
    // A line `name: value` whose name has no separators (a field line, RFC 9110 section 5) is one
    // leaf, including its line ending, unless it contains '<' or '='. If it does, the leaves are
    // the runs of bytes outside `separators` that are not followed by '=' or ':', the bytes between
    // these runs, and the line ending. Lines without such a name are split as for `delimited`.
    named,
  };

  std::string name;
  style first_line = style::words;
  style other_lines = style::words;
  std::string separators = " \t;,=<>@{}\":()[]";
  double confidence = 0;
  std::vector<std::string> evidence;

  friend bool operator==(const text_lines&, const text_lines&) = default;
};

/// A chain of labels. Each label is one length byte (1..63) followed by that many bytes. The chain
/// ends with a zero byte, or with a two-byte pointer whose first byte is >= 0xc0 (RFC 1035 section
/// 4.1.4). The whole chain is one leaf of kind text.
struct name_chain {
  std::string name;
  double confidence = 0;
  std::vector<std::string> evidence;

  friend bool operator==(const name_chain&, const name_chain&) = default;
};

struct element {
  std::variant<field, list, choice, ber_tree, text_lines, name_chain> node;

  friend bool operator==(const element&, const element&) = default;
};

/// A part of a message that determines its type.
struct keyword {
  enum class source : std::uint8_t {
    bytes,      // `width` bytes at `offset`; "" if the message is shorter
    direction,  // one byte: 0 client to server, 1 server to client
    // Word number `offset` of a text message. Words are separated by space, tab, CR and LF.
    word,
    size,  // one byte: the number of bits of the message's length (0 for an empty message)
    // The BER tag byte that is found by starting at byte `width` and entering constructed elements
    // `offset` times.
    tag,
    length,  // one byte: the length of the message, or 255 if it is longer
  };

  source from = source::bytes;
  std::uint32_t offset = 0;
  std::uint32_t width = 1;

  friend bool operator==(const keyword&, const keyword&) = default;
};

/// One message length that was observed.
struct known_size {
  std::uint32_t bytes = 0;
  std::uint64_t seen = 0;  // number of messages with this length

  friend bool operator==(const known_size&, const known_size&) = default;
};

/// What the ends of messages have in common. It shows whether a message has lost its tail or has
/// extra bytes at its end. Lists that would have more than `max_listed` entries are empty.
struct message_ends {
  static constexpr std::size_t max_listed = 64;

  std::uint64_t seen = 0;              // number of messages
  std::vector<known_value> last_byte;  // in ascending order, like the next two
  std::vector<known_value> last_two;
  std::vector<known_size> sizes;
  known_size shortest;
  known_size longest;
  std::uint32_t step = 1;  // size % step == remainder holds for all sizes
  std::uint32_t remainder = 0;
  std::uint64_t only_text = 0;  // number of messages that consist of text bytes only

  friend bool operator==(const message_ends&, const message_ends&) = default;
};

/// One kind of message of a protocol.
struct message_type {
  std::string name;            // unique; [a-z][a-z0-9_]*
  std::uint64_t seen = 0;      // number of messages of this type
  std::uint32_t shortest = 0;  // bytes
  std::uint32_t longest = 0;
  body elements;
  double confidence = 0;
  std::vector<std::string> evidence;
  message_ends ends;

  friend bool operator==(const message_type&, const message_type&) = default;
};

/// Maps a message to the index of its type: it looks up the tuple of the message's keyword values.
/// A tuple may omit the last keywords if they do not matter for its type. If several tuples match,
/// the longest one is used. If none matches, the type is `fallback`.
struct selector {
  std::vector<keyword> keywords;
  std::map<std::vector<std::string>, std::uint32_t> types;
  std::uint32_t fallback = 0;

  friend bool operator==(const selector&, const selector&) = default;
};

/// Counts how often a message of type `to` directly followed one of type `from` in the same flow.
struct transition {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::uint64_t seen = 0;

  friend bool operator==(const transition&, const transition&) = default;
};

/// Byte stuffing: between the first and the last byte of a message, `mark` and the byte behind it
/// stand for one byte. The format describes messages in which these pairs have been replaced.
struct escaping {
  std::uint8_t mark = 0;
  std::map<std::uint8_t, std::uint8_t> replacements;  // the key is the byte behind the mark

  friend bool operator==(const escaping&, const escaping&) = default;
};

/// What a user knows about a field. Inference takes it as true and goes on around it.
struct field_hint {
  std::string name = {};  // [a-z][a-z0-9_]*
  std::string type = {};  // the name of a message type; empty means all types that have the bytes
  std::uint32_t offset = 0;  // bytes from the start of the message
  std::uint32_t width = 1;   // bytes
  // Instead of `offset` and `width`: the name that inference gives to the field. This reaches
  // fields in lists and in text, whose offsets vary.
  std::string inferred_name = {};
  field_kind kind = field_kind::number;
  byte_order order = byte_order::big;
  number_format number = {};
  // With `inferred_name`: the field keeps its kind, byte order, sign and digits.
  bool keeps_notation = false;

  friend bool operator==(const field_hint&, const field_hint&) = default;
};

/// The result of the grammar stage. It has at least one type, and `type_selector` refers only to
/// existing types.
struct format {
  std::uint32_t version = 1;
  bool is_text = false;
  byte_order order = byte_order::big;
  selector type_selector;
  std::vector<message_type> types;
  std::vector<transition> transitions;
  double confidence = 0;   // 0..1, mean over the types, weighted by their messages
  bool cut_short = false;  // the stage was stopped early: the best result so far
  std::vector<std::string> evidence;
  message_ends ends;  // of all messages of all types
  std::optional<escaping> escapes = {};

  friend bool operator==(const format&, const format&) = default;
};

}  // namespace troupe
