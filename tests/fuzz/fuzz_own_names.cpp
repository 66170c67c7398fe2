// Reads any bytes as a file of own names, and compares the same bytes with them as a message.
#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/classifier/own_names.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const std::span bytes(data, size);
  const auto names = classifier::decode_own_names(as_text(bytes));
  if (!names) return 0;
  fuzz::must(classifier::encode_own_names(*names) == as_text(bytes));
  const segment message{.offset = 24, .size = 64, .wire_size = 64};
  if (const auto answer =
          classifier::match_own_names(*names, {transport::udp, {&message, 1}, bytes}, ""))
    fuzz::must(answer->confidence <= 1);
  return 0;
}
