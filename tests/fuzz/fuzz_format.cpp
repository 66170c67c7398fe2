// Reads any text as a stored format. An accepted format can be executed, compared, refined and
// written again.
#include <cstdint>
#include <memory>
#include <string_view>

#include <troupe/discovery/stored_format.hpp>
#include "actors/apps/discovery/pipeline/formats/format_diff.hpp"
#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/formats/refine.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "runtime/apps/discovery/wire/discover_response.hpp"
#include "tests/fuzz/must.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace {

using namespace troupe;
using fuzz::must;

traffic_group group_of(std::string_view text) {
  traffic_group group;
  group.flows.resize(1);
  constexpr std::uint32_t size = 16;
  for (std::uint32_t offset = 0; offset + size <= text.size() && offset < 20 * size;
       offset += size) {
    message chunk;
    chunk.offset = offset;
    chunk.size = size;
    group.messages.push_back(chunk);
  }
  group.bytes.assign(text.begin(), text.end());
  return group;
}

std::string to_stored_json(const format& message_format) {
  auto result = std::make_shared<discovery_result>();
  result->found.grammar = std::make_shared<const format>(message_format);
  wire::discover_response answer;
  answer.groups.push_back({std::make_shared<traffic_group>(), discovery_result_ptr(result)});
  return wire::to_json(answer, false);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto read = read_formats(text);
  if (!read) {
    must(read.error().code != errc::none && !read.error().text.empty());
    return 0;
  }
  for (const auto& stored : *read) {
    must(!parser::check_format(stored.definition));
    const auto again = read_formats(to_stored_json(stored.definition));
    must(again.has_value());
    const auto& reread = again->front().definition;
    must(formats::identity_of(reread) == formats::identity_of(stored.definition));
    must(formats::changes_between(stored.definition, reread).empty());
    const auto refined =
        formats::refine(stored.definition, group_of(text), {}, *test::shipped_grammar());
    must(!parser::check_format(refined.updated));
    const bool changed =
        formats::identity_of(refined.updated) != formats::identity_of(stored.definition);
    must(refined.updated.version == stored.definition.version + (changed ? 1U : 0U));
  }
  return 0;
}
