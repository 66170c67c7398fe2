#include "actors/apps/discovery/ingest/packed_messages.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/group_framing.hpp"
#include "actors/apps/discovery/ingest/layer_builder.hpp"
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "messages/codecs/base64.hpp"
#include "messages/codecs/deflate.hpp"

namespace troupe::ingest {
namespace {

constexpr std::size_t max_packed_offset = 64;
constexpr std::size_t max_probed_messages = 128;
constexpr std::size_t max_base64_layers = 4;  // of one group

// RFC 1950 section 2.2 without a dictionary, and RFC 1952 section 2.3.
std::string_view packing_at(byte_view bytes, std::size_t offset) {
  if (bytes[offset] == 0x1f && bytes[offset + 1] == 0x8b) return "gzip";
  const bool is_zlib = (bytes[offset] & 0x8fU) == 8 && (bytes[offset + 1] & 0x20U) == 0 &&
                       big16(bytes, offset) % 31 == 0;
  return is_zlib ? "zlib" : "";
}

struct base64_text {
  std::string layer;
  std::string_view digits;
};

// Identifiers and passwords look like base64 too, so the name must say that it is data.
bool names_data(std::string_view name) {
  constexpr std::array<std::string_view, 9> parts{"data",  "Data",  "payload", "Payload", "raw",
                                                  "frame", "Frame", "b64",     "ase64"};
  return name.size() <= 32 && std::ranges::all_of(name, is_printable) &&
         std::ranges::any_of(parts, [&](auto part) { return name.find(part) != name.npos; });
}

/// Returns the end of the JSON string that begins at `begin`, or a position behind the text.
std::size_t closing_quote(std::string_view text, std::size_t begin) {
  std::size_t end = begin + 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
  return end;
}

// Returns the whole message, or the values of JSON's members that are named like data.
std::vector<base64_text> base64_candidates(std::string_view text) {
  text = trimmed(text);
  if (text.empty() || !is_printable(text.front()) || !is_printable(text.back())) return {};
  if (text.front() != '{' && text.front() != '[') return {{"base64", text}};
  std::vector<base64_text> values;
  std::string_view name;
  for (std::size_t end = 0, begin = text.find('"'); begin != text.npos;
       begin = text.find('"', end)) {
    const bool is_value = trimmed(text.substr(end, begin - end)) == ":";
    end = closing_quote(text, begin);
    if (end >= text.size()) break;
    const std::string_view content = text.substr(begin + 1, end++ - begin - 1);
    if (is_value && !content.empty() && names_data(name))
      values.push_back({concat({"base64 in ", name}), content});
    name = content;
  }
  return values;
}

// JSON may write "/" as "\/".
std::string without_backslashes(std::string_view digits) {
  std::string text(digits);
  std::erase(text, '\\');
  return text;
}

/// Collects the messages of one layer within a group.
class unpacked_group {
 public:
  void add(const traffic_group& outer, const message& packed, std::string_view bytes) {
    if (bytes.empty()) return;
    const auto [entry, is_new] =
        flow_indices_.try_emplace(packed.flow, static_cast<std::uint32_t>(group_.flows.size()));
    const flow& source = outer.flows[packed.flow];
    if (is_new)
      group_.flows.push_back({.l4 = source.l4,
                              .client = source.client,
                              .server = source.server,
                              .opener_seen = source.opener_seen,
                              .opening = {}});
    if (group_.messages.empty()) first_time_ = packed.since_start;
    message& inner = group_.messages.emplace_back(packed);
    inner.flow = entry->second;
    inner.offset = static_cast<std::uint32_t>(group_.bytes.size());
    inner.size = static_cast<std::uint32_t>(bytes.size());
    inner.since_start -= first_time_;
    group_.bytes.insert(group_.bytes.end(), as_bytes(bytes).begin(), as_bytes(bytes).end());
    const auto index = static_cast<std::size_t>(&packed - outer.messages.data());
    group_.layers.ranks.push_back(outer.layers.ranks.empty() ? index : outer.layers.ranks[index]);
    add_opening(inner);
  }

  [[nodiscard]] bool empty() const { return group_.messages.empty(); }

  [[nodiscard]] traffic_group_ptr finish(const traffic_group_ptr& outer, const std::string& layer) {
    place_within(group_, outer, layer);
    group_.start_time = outer->start_time + first_time_;
    group_.messages_seen = group_.messages.size();
    group_.bytes_seen = group_.bytes.size();
    group_.unused = unused.take();
    return std::make_shared<traffic_group>(std::move(group_));
  }

  tally unused;
  std::uint64_t covered_bytes = 0;  // of the outer messages that have nothing else in them

 private:
  void add_opening(const message& inner) {
    flow& own = group_.flows[inner.flow];
    ++own.packets;
    if (std::ranges::count(own.opening, inner.dir, &segment::dir) >=
        std::int64_t{opening_limit::segments_per_direction})
      return;
    const byte_view kept = at_most(group_.payload(inner), opening_limit::segment_bytes);
    own.opening.push_back({.dir = inner.dir,
                           .offset = static_cast<std::uint32_t>(group_.opening_bytes.size()),
                           .size = static_cast<std::uint32_t>(kept.size()),
                           .wire_size = inner.size,
                           .packet = static_cast<std::uint32_t>(own.packets)});
    group_.opening_bytes.insert(group_.opening_bytes.end(), kept.begin(), kept.end());
  }

  traffic_group group_;
  std::map<std::uint32_t, std::uint32_t> flow_indices_;
  duration first_time_{0};
};

using unpacked_groups = std::map<std::string, unpacked_group, std::less<>>;

/// Finds the layers of a group in a sample of its messages, and only then reads all of them.
class unpacker {
 public:
  explicit unpacker(const ingest_options& options)
      : limit_bytes_(options.message_limit_bytes), room_bytes_(options.total_budget_bytes) {}

  [[nodiscard]] unpacked_groups unpack(const traffic_group& group) {
    unpacked_groups layers = find_layers(group);
    if (layers.empty()) return layers;
    for (const message& packed : group.messages) {
      add_inflated(group, packed, layers);
      add_decoded(group, packed, layers);
    }
    std::erase_if(layers, [](const auto& entry) { return entry.second.empty(); });
    return layers;
  }

  [[nodiscard]] bool is_exhausted() const { return room_bytes_ < limit_bytes_; }

 private:
  struct packed_stream {
    std::string_view layer = {};
    codecs::inflated content = {};
    bool is_read = false;
    bool fills_message = false;
  };

  // A stream counts if its checksum is right, or if it inflates up to the limit without an error.
  packed_stream find_stream(byte_view bytes) {
    using enum codecs::inflate_status;
    constexpr std::size_t min_stream_bytes = 8;
    packed_stream found;
    for (std::size_t i = 0; i <= max_packed_offset && i + min_stream_bytes < bytes.size(); ++i) {
      const std::string_view layer = packing_at(bytes, i);
      if (layer.empty() || is_exhausted()) continue;
      if (!inflater_) inflater_.emplace(codecs::deflate_format::zlib_or_gzip);
      inflater_->reset();
      codecs::inflated content = inflater_->inflate(as_text(bytes.subspan(i)), limit_bytes_);
      room_bytes_ -= content.bytes.size();
      if (content.status == complete || content.status == too_large) {
        const bool fills = i == 0 && content.consumed_bytes == bytes.size();
        return {
            .layer = layer, .content = std::move(content), .is_read = true, .fills_message = fills};
      }
      if (content.bytes.size() >= 16) found.layer = layer;
    }
    return found;
  }

  unpacked_groups find_layers(const traffic_group& group) {
    unpacked_groups layers;
    std::map<std::string, std::vector<std::string>> texts;
    const std::size_t count = group.messages.size();
    for (std::size_t i = 0; i < std::min(count, max_probed_messages); ++i) {
      const byte_view bytes =
          group.payload(group.messages[count <= max_probed_messages ? i : mix(i) % count]);
      if (const packed_stream stream = find_stream(bytes); stream.is_read)
        layers.try_emplace(std::string(stream.layer));
      for (const base64_text& text : base64_candidates(as_text(bytes)))
        texts[text.layer].push_back(without_backslashes(text.digits.substr(0, 4096)));
    }
    const std::size_t max_layers = layers.size() + max_base64_layers;
    for (const auto& [layer, sample] : texts) {
      const bool is_common =
          layer != "base64" || sample.size() * 2 > std::min(count, max_probed_messages);
      if (is_common && layers.size() < max_layers && is_base64(sample)) layers.try_emplace(layer);
    }
    return layers;
  }

  // One word is too little evidence, unless it is long.
  static bool is_base64(const std::vector<std::string>& sample) {
    const bool has_variety = std::ranges::count(sample, sample.front()) < std::ssize(sample);
    return (has_variety || sample.front().size() >= 16) && logs::look_like_base64(sample);
  }

  void add_inflated(const traffic_group& group, const message& packed, unpacked_groups& layers) {
    if (!layers.contains("zlib") && !layers.contains("gzip")) return;
    const packed_stream stream = find_stream(group.payload(packed));
    if (stream.layer.empty()) return;
    unpacked_group& inner = layers[std::string(stream.layer)];
    if (!stream.is_read)
      return inner.unused.add("a compressed message that is cut or damaged", 1, packed.size,
                              label_of(group, packed));
    if (stream.content.status == codecs::inflate_status::too_large)
      inner.unused.add(
          concat({"end of a message over the limit of ", std::to_string(limit_bytes_), " bytes"}),
          1, 0, label_of(group, packed));
    if (stream.fills_message) inner.covered_bytes += packed.size;
    inner.add(group, packed, stream.content.bytes);
  }

  void add_decoded(const traffic_group& group, const message& packed, unpacked_groups& layers) {
    for (const base64_text& text : base64_candidates(as_text(group.payload(packed)))) {
      const auto found = layers.find(text.layer);
      if (found == layers.end() || is_exhausted()) continue;
      unpacked_group& inner = found->second;
      const std::string digits = without_backslashes(text.digits);
      const auto bytes = codecs::decode_base64(digits, {.allows_url_digits = true});
      if (!bytes || digits.size() % 4 != 0) {
        inner.unused.add("a text that is no base64", 1, text.digits.size(),
                         label_of(group, packed));
        continue;
      }
      room_bytes_ -= std::min<std::uint64_t>(room_bytes_, bytes->size() + sizeof(message));
      if (text.layer == "base64") inner.covered_bytes += packed.size;
      inner.add(group, packed, *bytes);
    }
  }

  static std::string label_of(const traffic_group& group, const message& packed) {
    return group.l4 == transport::none ? line_label(packed.source) : packet_label(packed.source);
  }

  std::size_t limit_bytes_;
  std::uint64_t room_bytes_;  // Attempts that fail use it up too, so it also limits the time.
  std::optional<codecs::inflater> inflater_;
};

// Pictures have zlib in them. Each group of CAN must stand for an identifier, as in a DBC file.
bool may_be_packed(const traffic_group& group) {
  return group.l4 != transport::can && group.layers.carrier.empty() &&
         (group.layers.path.empty() || group.layers.path.back() != carriers::http_page_layer);
}

bool covers(const unpacked_group& inner, const traffic_group& outer) {
  return inner.covered_bytes * 10 >= outer.bytes.size() * 9;
}

// Whether the messages of a group are known to be whole, since they are packed ones or text around these.
bool is_packing(const traffic_group& group, const unpacked_groups& layers) {
  return std::ranges::any_of(layers, [&](const auto& entry) {
    return entry.first.starts_with("base64") || covers(entry.second, group);
  });
}

// Groups do not change, so one that turns out to be a carrier is replaced by a copy.
traffic_group_ptr with_carrier(const traffic_group_ptr& group, const unpacked_groups& layers) {
  for (const auto& [layer, inner] : layers) {
    if (!covers(inner, *group)) continue;
    auto marked = std::make_shared<traffic_group>(*group);
    marked->layers.carrier = layer;
    return marked;
  }
  return group;
}

void add_layers(std::vector<traffic_group_ptr>& groups, std::size_t outer,
                unpacked_groups& layers) {
  groups[outer] = with_carrier(groups[outer], layers);
  for (auto& [layer, inner] : layers) groups.push_back(inner.finish(groups[outer], layer));
}

/// The groups that the stated framing has cut. It is applied only once on the way in.
class stated_cuts {
 public:
  explicit stated_cuts(const std::string& stated) : stated_(stated) {}

  // A carrier has a rule of its own, which the user may have stated too.
  void add_opened(const traffic_group& carrier) {
    if (stated_.empty()) return;
    const sender_rules own = *parse_sender_rules(carrier.frames.text);
    const sender_rules stated = *parse_sender_rules(stated_);
    for (std::size_t sender = 0; sender < 2; ++sender)
      if (own[sender] && own[sender] == stated[sender]) names_.insert(carrier.name);
  }
  void add_innermost(const traffic_group& group) {
    const bool has_bytes = !group.messages.empty() || group.frames.skipped_bytes > 0;
    if (!stated_.empty() && !group.frames.text.empty() && has_bytes) names_.insert(group.name);
  }

  [[nodiscard]] bool empty() const { return names_.empty(); }
  [[nodiscard]] bool surround(const traffic_group& group) const {
    const traffic_group_ptr& outer = group.layers.outer;
    return outer && (names_.contains(outer->name) || surround(*outer));
  }

 private:
  const std::string& stated_;
  std::set<std::string> names_;
};

std::set<const traffic_group*> opened_carriers(const std::vector<traffic_group_ptr>& groups) {
  std::set<const traffic_group*> opened;
  for (const traffic_group_ptr& group : groups)
    if (group->layers.outer) opened.insert(group->layers.outer.get());
  return opened;
}

// Replaces the group by its frames, if it has any, and returns the layers within it.
unpacked_groups frame_and_unpack(traffic_group_ptr& group, bool may_cut, unpacker& packed,
                                 const ingest_options& options, ingest_report& report) {
  const auto unpack = [&] {
    const bool opens = options.opens_layers && !packed.is_exhausted() && may_be_packed(*group);
    return opens ? packed.unpack(*group) : unpacked_groups();
  };
  unpacked_groups layers = unpack();
  if (!may_cut || is_packing(*group, layers)) return layers;
  const traffic_group_ptr pieces = std::exchange(group, framed(group, options, report));
  if (group != pieces) layers = unpack();
  return layers;
}

}  // namespace

bool open_innermost_groups(ingest_result& input, const ingest_options& options, bool cuts_packets) {
  std::vector<traffic_group_ptr>& groups = input.groups;
  const std::set<const traffic_group*> opened = opened_carriers(groups);
  stated_cuts cuts(options.log.framing);
  for (const traffic_group* outer : opened) cuts.add_opened(*outer);
  const std::size_t stream_groups = groups.size();
  unpacker packed(options);
  for (std::size_t i = 0; i < groups.size(); ++i) {
    if (opened.contains(groups[i].get())) continue;
    const bool had_room = !packed.is_exhausted();
    unpacked_groups layers = frame_and_unpack(groups[i], cuts_packets && !cuts.surround(*groups[i]),
                                              packed, options, input.report);
    cuts.add_innermost(*groups[i]);
    const auto note = [&](std::string_view limit) {
      input.report.notes.push_back(
          concat({groups[i]->name, ": packed messages were not opened, at the limit of ", limit}));
    };
    if (had_room && packed.is_exhausted()) note("unpacked bytes");
    if (layers.empty()) continue;
    if (groups[i]->layers.path.size() > carriers::max_depth) {
      note("8 layers");
    } else if (groups.size() - stream_groups + layers.size() > options.groups_limit) {
      note("groups");
    } else {
      add_layers(groups, i, layers);
    }
  }
  return !cuts.empty();
}

}  // namespace troupe::ingest
