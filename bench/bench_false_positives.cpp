// Measures how often the detectors of format inference find something in noise. Start it in the project's folder.
//
// Each trial has 8 to 50 messages of 6 to 70 bytes, with one size, two sizes or any. The bytes are uniform, or
// mostly zero and small as those of real protocols are, but independent of each other.

#include <algorithm>
#include <cstdio>
#include <map>
#include <troupe/rng.hpp>

#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/embedded_content.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_frame.hpp"
#include "actors/apps/discovery/pipeline/grammar/name_chains.hpp"
#include "actors/apps/discovery/pipeline/grammar/prefixed_text.hpp"
#include "actors/apps/discovery/pipeline/grammar/record_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/tagged_values.hpp"
#include "actors/apps/discovery/pipeline/grammar/wire_encodings.hpp"

namespace troupe::grammar {
namespace {

traffic_group noise(rng& random, bool is_skewed) {
  traffic_group group;
  const auto min_size = random.between(6, 40);
  const auto max_steps = std::array{0, 1, 30}.at(random.below(3));
  const auto step = max_steps == 1 ? random.between(1, 30) : 1;
  for (auto count = random.between(8, 50); count > 0; --count) {
    const auto size = static_cast<std::uint32_t>(min_size + step * random.between(0, max_steps));
    group.messages.push_back({.dir = static_cast<direction>(count % 2),
                              .offset = static_cast<std::uint32_t>(group.bytes.size()),
                              .size = size,
                              .since_start = std::chrono::seconds(150 - 3 * count)});
    for (std::uint32_t i = 0; i < size; ++i)
      group.bytes.push_back(
          static_cast<std::uint8_t>(random.below(is_skewed ? 1U << random.below(9) : 256)));
  }
  return group;
}

bool has_ipv6_address(const scope& message) {
  for (std::size_t offset = 0; offset < message.size(); ++offset)
    if (begins_with_ipv6(message.bytes.subspan(offset))) return true;
  return false;
}

std::map<std::string, bool> findings_in(const traffic_group& group, const grammar_model& model) {
  const work_context work{.effort = quality_mode::accurate};
  const auto samples = choose_samples(group, work);
  const message_frame frame(samples, work);
  const auto& all = frame.messages;
  const auto inferred = infer_format(group, {}, work, model);
  const auto has_field = [&](auto matches) {
    return std::ranges::any_of(inferred.types, [&](const message_type& type) {
      return std::ranges::any_of(type.elements, [&](const element& part) {
        return std::holds_alternative<field>(part.node) && matches(std::get<field>(part.node));
      });
    });
  };
  std::map<std::string, bool> found{
      {"checksum", frame.checksum.has_value()},
      {"length", !frame.lengths.empty()},
      {"end mark", frame.end_mark_bytes > 0},
      {"BER", find_ber_tree(all).has_value()},
      {"list of items", find_item_list(all).has_value()},
      {"records", find_records(all).has_value()},
      {"tagged values", find_tagged_values(all).has_value()},
      {"name chain", find_chain(all, 64).has_value()},
      {"text behind its length", learn_text_prefix(all).has_value()},
      {"text up to a zero", find_terminated_text(all).has_value()},
      {"Protobuf, CBOR, MessagePack, deflate, XOR key", find_embedded_content(all).has_value()},
      {"hex text, escapes", find_hex_text(all) || find_escaping(all)},
      {"IPv6 address at any offset", std::ranges::any_of(all, has_ipv6_address)},
      {"several types", inferred.types.size() > 1},
      {"several fields", inferred.types.front().elements.size() > 1},
      {"a field: signed or BCD",
       has_field([](const field& leaf) { return leaf.number != number_format{}; })}};
  using enum field_kind;
  for (const auto kind : {sequence, timestamp, real, text, ipv4, ipv6, id, flags})
    found[std::string("a field: ").append(to_string(kind))] =
        has_field([&](const field& leaf) { return leaf.kind == kind; });
  return found;
}

int measure_noise() {
  constexpr int trials = 1000;
  const auto model = load_grammar_model("config/models/grammar.model");
  if (!model) {
    std::fprintf(stderr, "%s\n", model.error().text.c_str());
    return 1;
  }
  rng random(1);
  std::map<std::string, std::array<int, 2>> counts;
  for (unsigned trial = 0; trial < 2 * trials; ++trial)
    for (const auto& [name, is_found] : findings_in(noise(random, trial % 2 == 1), *model))
      counts[name][trial % 2] += is_found ? 1 : 0;
  std::printf("| found in %d trials | uniform bytes | small bytes |\n|---|---|---|\n", trials);
  for (const auto& [name, count] : counts)
    std::printf("| %s | %d | %d |\n", name.c_str(), count[0], count[1]);
  return 0;
}

}  // namespace
}  // namespace troupe::grammar

int main() { return troupe::grammar::measure_noise(); }
