// Infers a format from messages that each stand behind a byte with their size and direction. The first may be a
// hint. The format must be executable, and the questions about it must be answered.

#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/questions/comparison.hpp"
#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/questions/locate.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "tests/fuzz/must.hpp"
#include "tests/support/shipped_grammar.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  questions::joined_recordings captures;
  auto& group = captures.group;
  group.flows.resize(1);
  group.bytes.assign(data, data + size);
  for (std::uint32_t offset = 0; offset < size && offset + data[offset] % 128U < size;
       offset += 1 + data[offset] % 128U) {
    const message next{.dir = static_cast<direction>(data[offset] / 128),
                       .offset = offset + 1,
                       .size = data[offset] % 128U,
                       .since_start = std::chrono::seconds(offset)};
    if (const auto hint = questions::parse_hint(offset == 0 ? as_text(group.payload(next)) : "")) {
      group.hints = {*hint};
    } else {
      group.messages.push_back(next);
      captures.recording_of.push_back(std::size_t{2} * offset / size);
    }
  }
  const auto inferred = grammar::infer_format(group, {}, {}, *test::shipped_grammar());
  fuzz::must(!parser::check_format(inferred));
  static_cast<void>(validator::validate(inferred, group, validation_level::enterprise, {}));
  const questions::parsed_traffic traffic(group, inferred);
  questions::comparison compared({.state_of = {0, 1}, .state_count = 2}, {size, size});
  compared.add(0, captures, traffic);
  static_cast<void>(compared.ranking());
  if (size % 16 == 0)
    static_cast<void>(
        questions::locate(group, traffic, {"value", {0, 20, 50, 90}, {1, 2, 3, 5}}, 10));
  return 0;
}
