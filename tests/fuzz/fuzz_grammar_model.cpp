// Reads any text as a grammar model. An accepted model is valid, and it is the same after it has
// been written and read again.
#include <cmath>
#include <cstdint>
#include <string_view>

#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "tests/fuzz/must.hpp"

namespace {

using namespace troupe;
using fuzz::must;

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto read = grammar::decode_grammar_model(text);
  if (!read) {
    must(read.error().code != errc::none && read.error().text.find("line ") != std::string::npos);
    return 0;
  }
  const auto& model = *read;
  for (const auto& net : model.fields)
    for (const auto weight : net.weights) must(std::abs(weight) <= grammar::max_weight);
  const auto again = grammar::decode_grammar_model(grammar::encode_grammar_model(model));
  must(again && *again == model);
  return 0;
}
