// Measures how well the validator distinguishes damaged messages from genuine ones that it has not
// seen before:
//
//   validator_score [--parts N] [--block N] [--reasons] FOLDER [PROTOCOL...]
//
// FOLDER has one file of labelled messages per protocol. The messages of a file are dealt out in
// blocks (of 16 by default) to N parts (2 by default). Each part is held back once: a format is
// inferred from the other parts, and the messages of this part are validated with it, both genuine
// and damaged (see `damage`). --reasons shows why genuine messages were rejected.

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <map>
#include <random>
#include <set>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/labelled_traffic.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace {

using namespace troupe;

/// Divides messages into parts, in blocks of consecutive messages.
struct split {
  std::size_t parts = 2;
  std::size_t block = 16;

  [[nodiscard]] bool is_in_part(std::size_t message, std::size_t part) const {
    return message / block % parts == part;
  }
};

enum class damage : std::uint8_t {
  none,
  cut,          // some bytes are missing at the end
  extended,     // there are more bytes at the end
  length,       // a field labelled as length is one too large or too small
  enumeration,  // the last byte of a field labelled as enumeration has a new value
  foreign,      // the message is one of the next protocol
};
constexpr std::size_t damages = 6;

struct labelled_group {
  traffic_group traffic;
  std::vector<std::vector<grammar::labelled_field>> labels;
  std::map<std::string, std::set<std::uint8_t>> values;  // last bytes of fields, by name
};

labelled_group read(const std::filesystem::path& file) {
  labelled_group out{test::read_labelled(file).traffic, test::read_labelled(file).fields, {}};
  for (std::size_t i = 0; i < out.labels.size(); ++i) {
    const auto bytes = out.traffic.payload(out.traffic.messages[i]);
    for (const auto& label : out.labels[i])
      out.values[label.name].insert(bytes[label.offset + label.size - 1]);
  }
  return out;
}

/// Returns how many bytes to remove or add at the end: a few, up to half of the message.
std::size_t damage_size(std::size_t bytes, std::mt19937_64& random) {
  constexpr std::array<std::size_t, 5> few{1, 2, 4, 8, 16};
  const auto index = random() % 6;
  const auto half = std::max<std::size_t>(bytes / 2, 1);
  return index < few.size() ? few[index] : 1 + random() % half;
}

std::vector<std::uint8_t> extended(std::vector<std::uint8_t> bytes, std::mt19937_64& random) {
  const auto size = bytes.size();
  const auto damage_bytes = damage_size(size, random);
  const auto source = random() % 3;  // random bytes, zeros, or bytes of the message
  for (std::size_t added = 0; added < damage_bytes; ++added) {
    const auto fresh = static_cast<std::uint8_t>(random());
    bytes.push_back(source == 0 ? fresh : source == 1 ? std::uint8_t{0} : bytes[fresh % size]);
  }
  return bytes;
}

/// Returns the message with one field of this type changed, or nothing if it has no such field.
std::vector<std::uint8_t> with_changed_field(const labelled_group& all, std::size_t index,
                                             std::string_view type, std::mt19937_64& random) {
  const auto payload = all.traffic.payload(all.traffic.messages[index]);
  std::vector<const grammar::labelled_field*> fields;
  for (const auto& label : all.labels[index])
    if (label.type == type && label.size <= 4) fields.push_back(&label);
  if (fields.empty()) return {};
  const auto& field = *fields[random() % fields.size()];
  std::vector<std::uint8_t> bytes(payload.begin(), payload.end());
  auto& byte = bytes[field.offset + field.size - 1];
  const auto& known = all.values.at(field.name);
  if (type == "length") {
    byte = static_cast<std::uint8_t>(byte + (random() % 2 == 0 ? 1 : 255));
  } else if (known.size() < 256) {
    do byte = static_cast<std::uint8_t>(random());
    while (known.contains(byte));
  } else {
    return {};
  }
  return bytes;
}

std::vector<std::uint8_t> damaged(const labelled_group& all, const labelled_group& other,
                                  std::size_t index, damage kind, std::mt19937_64& random) {
  const auto payload = all.traffic.payload(all.traffic.messages[index]);
  const std::vector<std::uint8_t> bytes(payload.begin(), payload.end());
  switch (kind) {
    case damage::none: return bytes;
    case damage::cut: {
      const auto max_lost = std::max<std::size_t>(bytes.size() / 2, 1);
      const auto lost = std::min(damage_size(bytes.size(), random), max_lost);
      return {bytes.begin(), bytes.end() - static_cast<std::ptrdiff_t>(lost)};
    }
    case damage::extended: return extended(bytes, random);
    case damage::length: return with_changed_field(all, index, "length", random);
    case damage::enumeration: return with_changed_field(all, index, "enum", random);
    case damage::foreign: {
      const auto& messages = other.traffic.messages;
      const auto foreign = other.traffic.payload(messages[random() % messages.size()]);
      return {foreign.begin(), foreign.end()};
    }
  }
  return {};
}

/// Returns the messages of a part (`inside`) or all others, with the given damage.
traffic_group part_of(const labelled_group& all, const labelled_group& other, const split& split,
                      std::size_t part, bool inside, damage kind) {
  traffic_group out;
  out.name = all.traffic.name;
  out.flows = all.traffic.flows;
  std::mt19937_64 random(7);
  for (std::size_t i = 0; i < all.traffic.messages.size(); ++i) {
    if (split.is_in_part(i, part) != inside) continue;
    const auto bytes = damaged(all, other, i, kind, random);
    if (bytes.empty()) continue;
    auto message = all.traffic.messages[i];
    message.offset = static_cast<std::uint32_t>(out.bytes.size());
    message.size = static_cast<std::uint32_t>(bytes.size());
    out.bytes.insert(out.bytes.end(), bytes.begin(), bytes.end());
    out.messages.push_back(message);
  }
  return out;
}

struct tally {
  double messages = 0;
  double refused = 0;

  [[nodiscard]] double percent() const { return messages > 0 ? 100 * refused / messages : 0; }
};

using reasons = std::map<std::string, std::size_t>;

/// Returns level, path and reason without digits, so that equal reasons are counted together.
std::string kind_of(const violation& found) {
  auto text = std::string(to_string(found.level)).append(": ");
  for (const char character : found.path + ": " + found.reason)
    if (std::isdigit(static_cast<unsigned char>(character)) == 0) text += character;
  return text;
}

void score(const format& format, const traffic_group& group, tally& tally, reasons* reason_counts) {
  for (const auto& message : group.messages) {
    traffic_group single;
    const auto bytes = group.payload(message);
    single.flows = group.flows;
    single.bytes.assign(bytes.begin(), bytes.end());
    single.messages.push_back(message);
    single.messages.back().offset = 0;
    if (reason_counts == nullptr) break;
    const auto found = validator::validate(format, single, validation_level::strict, {});
    if (!found.violations.empty()) ++(*reason_counts)[kind_of(found.violations.front())];
  }
  const auto found = validator::validate(format, group, validation_level::strict, {});
  tally.messages += static_cast<double>(found.messages);
  tally.refused += static_cast<double>(found.messages - found.valid);
}

struct arguments {
  split partition;
  bool show_reasons = false;
  std::vector<std::filesystem::path> files;
  std::vector<std::string> wanted;  // protocols; empty means all
};

arguments read_arguments(std::vector<std::string> words) {
  arguments out;
  while (!words.empty() && words[0].starts_with("--")) {
    const bool has_number = words[0] != "--reasons" && words.size() > 1;
    if (has_number && words[0] == "--parts")
      out.partition.parts = std::max(std::stoul(words[1]), 2UL);
    if (has_number && words[0] == "--block")
      out.partition.block = std::max(std::stoul(words[1]), 1UL);
    if (words[0] == "--reasons") out.show_reasons = true;
    words.erase(words.begin(), words.begin() + (has_number ? 2 : 1));
  }
  if (words.empty()) return out;
  out.wanted.assign(words.begin() + 1, words.end());
  for (const auto& entry : std::filesystem::directory_iterator(words[0])) {
    if (entry.path().string().ends_with(".jsonl.gz")) out.files.push_back(entry.path());
  }
  std::sort(out.files.begin(), out.files.end());
  return out;
}

}  // namespace

int main(int count, char** values) {
  const auto options = read_arguments({values + 1, values + count});
  if (options.files.empty()) return 2;
  std::vector<labelled_group> all;
  for (const auto& file : options.files) all.push_back(read(file));
  std::array<double, damages> sums{};
  std::array<double, damages> counts{};
  std::printf("%% refused at strict, learnt from the other %zu of %zu parts\n",
              options.partition.parts - 1, options.partition.parts);
  std::printf("%-10s %8s %8s %8s %8s %8s %8s\n", "protocol", "genuine", "cut", "extended", "length",
              "enum", "foreign");
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto& protocol = all[i];
    const auto& other = all[(i + 1) % all.size()];
    if (!options.wanted.empty() && std::ranges::count(options.wanted, protocol.traffic.name) == 0)
      continue;
    std::array<tally, damages> tallies{};
    reasons reason_counts;
    for (std::size_t part = 0; part < options.partition.parts; ++part) {
      const auto known = part_of(protocol, other, options.partition, part, false, damage::none);
      const work_context work{quality_mode::balanced, 1, {}};
      const auto found = grammar::infer_format(known, statistics::compute_statistics(known, work),
                                               work, *test::shipped_grammar());
      for (std::size_t kind = 0; kind < damages; ++kind) {
        const auto judged =
            part_of(protocol, other, options.partition, part, true, static_cast<damage>(kind));
        score(found, judged, tallies[kind],
              kind == 0 && options.show_reasons ? &reason_counts : nullptr);
      }
    }
    std::printf("%-10s", protocol.traffic.name.c_str());
    for (std::size_t kind = 0; kind < damages; ++kind) {
      if (tallies[kind].messages == 0) {
        std::printf(" %8s", "-");
        continue;
      }
      std::printf(" %8.1f", tallies[kind].percent());
      sums[kind] += tallies[kind].percent();
      counts[kind] += 1;
    }
    std::printf("\n");
    for (const auto& [text, times] : reason_counts) std::printf("  %6zu %s\n", times, text.c_str());
  }
  std::printf("%-10s", "mean");
  for (std::size_t kind = 0; kind < damages; ++kind)
    std::printf(" %8.1f", counts[kind] > 0 ? sums[kind] / counts[kind] : 0);
  std::printf("\n");
  return 0;
}
