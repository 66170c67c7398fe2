#include "actors/apps/discovery/cache/result_codec.hpp"

#include <xxhash.h>

#include <array>
#include <bit>
#include <concepts>
#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "actors/apps/discovery/cache/last_values.hpp"

namespace troupe::cache {

namespace {

constexpr std::string_view magic = "TRPE";
constexpr std::size_t checksum_start = 16;    // after magic, format and checksum
constexpr std::uint32_t max_body_depth = 64;  // nesting of bodies; deeper input is rejected

/// Appends values to a string. The order in which `walk` visits them defines the format.
class writer {
 public:
  static constexpr bool reads = false;
  static constexpr std::uint32_t version = stored_format;

  explicit writer(std::string& out) : out_(out) {}

  [[nodiscard]] static bool good() noexcept { return true; }
  [[nodiscard]] static bool enter() noexcept { return true; }
  static void leave() noexcept {}

  template <std::integral T>
  void number(const T& value) {
    auto bits = static_cast<std::uint64_t>(value);
    for (std::size_t i = 0; i < sizeof(T); ++i, bits >>= 8U) {
      out_.push_back(static_cast<char>(bits & 0xffU));
    }
  }
  void text(const std::string& value) {
    number(static_cast<std::uint32_t>(value.size()));
    out_ += value;
  }

 private:
  std::string& out_;
};

/// Reads the values back. After the first error all further values are empty.
class reader {
 public:
  static constexpr bool reads = true;
  std::uint32_t version = stored_format;

  explicit reader(std::string_view from) : rest_(from) {}

  [[nodiscard]] bool good() const noexcept { return good_; }
  [[nodiscard]] bool at_end() const noexcept { return rest_.empty(); }
  [[nodiscard]] std::size_t left() const noexcept { return rest_.size(); }
  void fail() noexcept {
    good_ = false;
    rest_ = {};
  }
  [[nodiscard]] bool enter() noexcept {
    if (++depth_ > max_body_depth) fail();
    return good_;
  }
  void leave() noexcept { --depth_; }

  template <std::integral T>
  void number(T& value) {
    value = T{};
    if (rest_.size() < sizeof(T)) return fail();
    std::uint64_t bits = 0;
    for (std::size_t i = sizeof(T); i-- > 0;) {
      bits = bits << 8U | static_cast<std::uint8_t>(rest_[i]);
    }
    rest_.remove_prefix(sizeof(T));
    if constexpr (std::same_as<T, bool>) {
      if (bits > 1) fail();
    }
    value = static_cast<T>(bits);
  }
  void text(std::string& value) {
    std::uint32_t size = 0;
    number(size);
    if (size > rest_.size()) return fail();
    value.assign(rest_.substr(0, size));
    rest_.remove_prefix(size);
  }

 private:
  std::string_view rest_;
  std::uint32_t depth_ = 0;
  bool good_ = true;
};

template <class Archive, class T>
void walk(Archive& archive, T& value);

template <class Archive, class... Parts>
void walk_all(Archive& archive, Parts&... parts) {
  (walk(archive, parts), ...);
}

// ---- containers

template <class Archive, class T>
void walk_list(Archive& archive, T& list) {
  auto size = static_cast<std::uint32_t>(list.size());
  archive.number(size);
  if constexpr (Archive::reads) {
    // Every element takes at least one byte, so a size above the number of remaining bytes is
    // wrong. Without this check damaged input could make the reader allocate any amount of memory.
    if (size > archive.left()) return archive.fail();
    list.clear();
    for (std::uint32_t i = 0; i < size && archive.good(); ++i) walk(archive, list.emplace_back());
  } else {
    for (auto& entry : list) walk(archive, entry);
  }
}

template <class Archive, class T>
void walk_map(Archive& archive, T& map) {
  auto size = static_cast<std::uint32_t>(map.size());
  archive.number(size);
  if constexpr (Archive::reads) {
    map.clear();
    for (std::uint32_t i = 0; i < size && archive.good(); ++i) {
      typename T::key_type key{};
      typename T::mapped_type value{};
      walk_all(archive, key, value);
      map.insert_or_assign(std::move(key), std::move(value));
    }
  } else {
    for (auto& [key, value] : map) walk_all(archive, key, value);
  }
}

template <class Archive, class T>
void walk_optional(Archive& archive, T& value) {
  bool present = static_cast<bool>(value);
  archive.number(present);
  if constexpr (Archive::reads) {
    value.reset();
    if (!present || !archive.good()) return;
    value.emplace();
  }
  if (present) walk(archive, *value);
}

template <class Archive, class Pointer>
void walk_shared(Archive& archive, Pointer& value) {
  bool present = value != nullptr;
  archive.number(present);
  if (!present || !archive.good()) return;
  if constexpr (Archive::reads) {
    auto loaded = std::make_shared<std::remove_const_t<typename Pointer::element_type>>();
    walk(archive, *loaded);
    value = std::move(loaded);
  } else {
    walk(archive, *value);
  }
}

template <std::size_t I = 0, class Variant>
void emplace_at(Variant& out, std::size_t index) {
  if constexpr (I < std::variant_size_v<Variant>) {
    if (index == I) {
      out.template emplace<I>();
    } else {
      emplace_at<I + 1>(out, index);
    }
  }
}

template <class Archive, class Variant>
void walk_variant(Archive& archive, Variant& value) {
  auto index = static_cast<std::uint8_t>(value.index());
  archive.number(index);
  if constexpr (Archive::reads) {
    if (!archive.good() || index >= std::variant_size_v<Variant>) return archive.fail();
    emplace_at(value, index);
  }
  if (!archive.enter()) return;
  std::visit([&](auto& alternative) { walk(archive, alternative); }, value);
  archive.leave();
}

// ---- structures, member by member

template <class Archive, class T>
void members(Archive& w, T& v) {
  using V = std::remove_const_t<T>;
  if constexpr (std::is_same_v<V, content_hash> || std::is_same_v<V, trace_id>) {
    walk_all(w, v.high, v.low);
  } else if constexpr (std::is_same_v<V, column_statistics>) {
    walk_all(w, v.offset, v.present, v.distinct, v.entropy, v.most_common, v.most_common_share,
             v.constant, v.enumerated, v.counts_up);
  } else if constexpr (std::is_same_v<V, ngram> || std::is_same_v<V, known_value>) {
    walk_all(w, v.bytes, v.seen);
  } else if constexpr (std::is_same_v<V, length_statistics>) {
    walk_all(w, v.minimum, v.median, v.p95, v.maximum, v.mean, v.distinct);
  } else if constexpr (std::is_same_v<V, traffic_statistics>) {
    walk_all(w, v.messages, v.bytes, v.length, v.entropy, v.printable_share);
    for (auto& count : v.histogram) walk(w, count);
    walk_all(w, v.content, v.content_evidence, v.columns, v.frequent, v.text_runs, v.cut_short);
  } else if constexpr (std::is_same_v<V, parse_error>) {
    walk_all(w, v.offset, v.path, v.reason);
  } else if constexpr (std::is_same_v<V, parse_report::failed_message>) {
    walk_all(w, v.message, v.error);
  } else if constexpr (std::is_same_v<V, parse_report>) {
    walk_all(w, v.messages, v.parsed, v.fields, v.explained_share, v.per_type, v.failures,
             v.cut_short);
  } else if constexpr (std::is_same_v<V, verdict::candidate>) {
    walk_all(w, v.label, v.confidence);
  } else if constexpr (std::is_same_v<V, verdict>) {
    walk_all(w, v.label, v.confidence, v.candidates, v.segments_used, v.packets_used, v.evidence,
             v.named_by);
  } else if constexpr (std::is_same_v<V, classification>) {
    walk_all(w, v.overall, v.flows, v.model, v.cut_short);
  } else if constexpr (std::is_same_v<V, violation>) {
    walk_all(w, v.message, v.offset, v.level, v.path, v.reason);
  } else if constexpr (std::is_same_v<V, validation>) {
    walk_all(w, v.level, v.messages, v.valid, v.unfamiliar);
    for (auto& count : v.violations_by_level) walk(w, count);
    walk_all(w, v.violations, v.cut_short);
  } else if constexpr (std::is_same_v<V, size_rule>) {
    walk_all(w, v.kind, v.bytes, v.length_field, v.unit, v.bias, v.delimiter, v.excludes_delimiter);
  } else if constexpr (std::is_same_v<V, length_relation>) {
    walk_all(w, v.covered, v.target, v.unit, v.bias);
  } else if constexpr (std::is_same_v<V, checksum_relation>) {
    walk_all(w, v.kind, v.from, v.skip_at_end, v.bits, v.polynomial, v.init, v.reflected,
             v.final_xor, v.negated, v.modulus, v.written);
    if (w.version >= 6) walk_all(w, v.ends_at_field, v.unsent_zeros);
    if (v.kind == checksum_relation::algorithm::crc_byte) walk_all(w, v.crc_bits, v.crc_shift);
  } else if constexpr (std::is_same_v<V, number_format>) {
    walk_all(w, v.written, v.is_signed, v.factor, v.bias);
  } else if constexpr (std::is_same_v<V, escaping>) {
    walk_all(w, v.mark, v.replacements);
  } else if constexpr (std::is_same_v<V, field>) {
    walk_all(w, v.name, v.kind, v.size, v.order, v.values, v.unlisted, v.minimum, v.maximum,
             v.measures, v.sums, v.step, v.confidence, v.evidence, v.number, v.meaning);
  } else if constexpr (std::is_same_v<V, list>) {
    walk_all(w, v.name, v.item, v.size, v.count_field, v.end_mark, v.confidence, v.evidence);
  } else if constexpr (std::is_same_v<V, choice>) {
    walk_all(w, v.name, v.on, v.cases, v.otherwise, v.size);
  } else if constexpr (std::is_same_v<V, ber_tree>) {
    walk_all(w, v.name, v.confidence, v.evidence, v.tags, v.unlisted);
  } else if constexpr (std::is_same_v<V, name_chain>) {
    walk_all(w, v.name, v.confidence, v.evidence);
  } else if constexpr (std::is_same_v<V, text_lines>) {
    walk_all(w, v.name, v.first_line, v.other_lines, v.separators, v.confidence, v.evidence);
  } else if constexpr (std::is_same_v<V, element>) {
    walk_variant(w, v.node);
  } else if constexpr (std::is_same_v<V, keyword>) {
    walk_all(w, v.from, v.offset, v.width);
  } else if constexpr (std::is_same_v<V, known_size>) {
    walk_all(w, v.bytes, v.seen);
  } else if constexpr (std::is_same_v<V, message_ends>) {
    walk_all(w, v.seen, v.last_byte, v.last_two, v.sizes, v.shortest, v.longest, v.step,
             v.remainder, v.only_text);
  } else if constexpr (std::is_same_v<V, message_type>) {
    walk_all(w, v.name, v.seen, v.shortest, v.longest, v.elements, v.confidence, v.evidence,
             v.ends);
  } else if constexpr (std::is_same_v<V, selector>) {
    walk_all(w, v.keywords, v.types, v.fallback);
  } else if constexpr (std::is_same_v<V, transition>) {
    walk_all(w, v.from, v.to, v.seen);
  } else if constexpr (std::is_same_v<V, format>) {
    walk_all(w, v.version, v.is_text, v.order, v.type_selector, v.types, v.transitions,
             v.confidence, v.cut_short, v.evidence, v.ends, v.escapes);
  } else if constexpr (std::is_same_v<V, findings>) {
    walk_all(w, v.stats, v.grammar, v.parse, v.protocol, v.validity);
  } else if constexpr (std::is_same_v<V, stage_report>) {
    walk_all(w, v.stage, v.state, v.reason, v.started, v.elapsed, v.predicted, v.expected,
             v.wanted);
  } else if constexpr (std::is_same_v<V, stored_header>) {
    walk_all(w, v.key, v.model_version, v.held_for);
  } else {
    static_assert(std::is_same_v<V, discovery_result>, "say here what its members are");
    walk_all(w, v.id.value, v.trace, v.input, v.group, v.mode, v.found, v.stages, v.budget,
             v.elapsed, v.in_time, v.partial, v.confidence);
  }
}

template <class Archive, class T>
void walk(Archive& archive, T& value) {
  using V = std::remove_const_t<T>;
  if constexpr (std::is_integral_v<V>) {
    archive.number(value);
  } else if constexpr (std::is_same_v<V, double>) {
    auto bits = std::bit_cast<std::uint64_t>(value);
    archive.number(bits);
    if constexpr (Archive::reads) value = std::bit_cast<double>(bits);
  } else if constexpr (std::is_same_v<V, duration>) {
    auto ticks = value.count();
    archive.number(ticks);
    if constexpr (Archive::reads) value = duration{ticks};
  } else if constexpr (std::is_enum_v<V>) {
    auto index = static_cast<std::uint8_t>(value);
    archive.number(index);
    if constexpr (Archive::reads) {
      if (index > static_cast<std::uint8_t>(last_of(V{}))) return archive.fail();
      value = static_cast<V>(index);
    }
  } else if constexpr (std::is_same_v<V, std::string>) {
    archive.text(value);
  } else if constexpr (requires { typename V::mapped_type; }) {
    walk_map(archive, value);
  } else if constexpr (requires { value.capacity(); }) {
    walk_list(archive, value);
  } else if constexpr (requires { value.use_count(); }) {
    walk_shared(archive, value);
  } else if constexpr (requires { value.has_value(); }) {
    walk_optional(archive, value);
  } else {
    members(archive, value);
  }
}

std::uint64_t checksum_of(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

}  // namespace

std::string encode(const discovery_result& result, const stored_header& header) {
  std::string bytes(magic);
  writer out(bytes);
  out.number(stored_format);
  out.number(std::uint64_t{0});
  walk_all(out, header, result);
  std::string checksum;
  writer(checksum).number(checksum_of(std::string_view(bytes).substr(checksum_start)));
  bytes.replace(checksum_start - sizeof(std::uint64_t), sizeof(std::uint64_t), checksum);
  return bytes;
}

namespace {

std::variant<stored_result, decode_error> read(std::string_view bytes,
                                               const stored_header* expected) {
  if (!bytes.starts_with(magic)) return decode_error::foreign_format;
  reader in(bytes.substr(magic.size()));
  std::uint64_t checksum = 0;
  walk_all(in, in.version, checksum);
  if (!in.good()) return decode_error::damaged;
  if (in.version < oldest_stored_format || in.version > stored_format)
    return decode_error::foreign_format;
  if (checksum != checksum_of(bytes.substr(checksum_start))) return decode_error::damaged;
  stored_result out;
  walk(in, out.header);
  if (!in.good()) return decode_error::damaged;
  if (expected != nullptr && out.header.key != expected->key) return decode_error::another_key;
  if (expected != nullptr && out.header.model_version != expected->model_version) {
    return decode_error::another_model;
  }
  auto result = std::make_shared<discovery_result>();
  walk(in, *result);
  if (!in.good() || !in.at_end()) return decode_error::damaged;
  out.result = std::move(result);
  return out;
}

}  // namespace

std::variant<stored_result, decode_error> decode(std::string_view bytes, const content_hash& key,
                                                 std::uint64_t model_version) {
  const stored_header expected{key, model_version};
  return read(bytes, &expected);
}

std::variant<stored_result, decode_error> decode_any(std::string_view bytes) {
  return read(bytes, nullptr);
}

}  // namespace troupe::cache
