#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"

#include <troupe/rng.hpp>
#include <troupe/support/text.hpp>

namespace troupe::classifier {
namespace {

enum class text_style : std::uint8_t { json, json_rpc, xml, commands };

std::string common_word(rng& random) {
  // clang-format off
  constexpr std::string_view words[] = {
      "id", "type", "name", "value", "data", "status", "state", "cmd", "version", "time", "device", "result", "error",
      "get", "set", "info", "read", "start", "stop", "ping", "hello", "list", "mode", "event", "message", "ok", "on"};
  // clang-format on
  if (random.chance(0.7)) return std::string(words[random.below(std::size(words))]);
  std::string word(3 + random.below(6), ' ');
  for (auto& letter : word) letter = static_cast<char>(random.between('a', 'z'));
  return word;
}

std::string make_up_message(text_style style, bool is_request, rng& random) {
  const auto name = common_word(random);
  const auto key = common_word(random);
  const auto number = std::to_string(random.below(random.chance(0.6) ? 3 : 1000));
  const bool variant = random.chance(0.5);
  if (style == text_style::commands) return variant ? name : concat({name, " ", key, " ", number});
  if (style == text_style::xml) {
    const auto* declaration = variant              ? R"(<?xml version="1.0"?>)"
                              : random.chance(0.5) ? "<?xml version='1.0' encoding='UTF-8'?>"
                                                   : "";
    return concat({declaration, "<", name, " ", key, "=\"", number, "\"></", name, ">"});
  }
  const auto* colon = random.chance(0.3) ? "\": " : "\":";
  auto object =
      concat({"{\"", key, colon, "\"", name, "\",\"", common_word(random), colon, number, "}"});
  if (style == text_style::json) return object;
  const auto call = is_request ? concat({"method", colon, "\"", name, "\",\"params"}) : "result";
  return concat({variant ? R"({"jsonrpc":"2.0","id)" : R"({"id)", colon, number, ",\"", call, colon,
                 random.chance(0.5) ? object : "[]", "}"});
}

}  // namespace

std::vector<labelled_flow> make_up_generic_text(std::uint64_t seed) {
  rng random(seed);
  std::vector<labelled_flow> flows(200);
  for (std::size_t index = 0; index < flows.size(); ++index) {
    auto& flow = flows[index];
    flow.label = flow.source = generic_text_label;
    flow.capture =
        std::to_string(index / 20);  // Each has all styles, so that their features are typical.
    const auto* line_end = random.chance(0.5) ? "\r\n" : "\n";
    for (int number = 0, count = random.between(1, 3); number < count; ++number) {
      const auto text =
          make_up_message(static_cast<text_style>(index % 4), number % 2 == 0, random) + line_end;
      const auto size = static_cast<std::uint32_t>(text.size());
      const segment message{.size = size, .wire_size = size};
      flow.append({transport::tcp, {&message, 1}, as_bytes(text)});
    }
  }
  return flows;
}

}  // namespace troupe::classifier
