// Writes any bytes over the beginning of the body of a network's file, and mends its hash. A model that is
// accepted names a flow and explains it.
#include <xxhash.h>

#include <cstring>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "actors/apps/explanation/flow_explainer.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using namespace troupe::classifier;
  constexpr std::size_t body_offset = 36;
  classifier_model blank;
  blank.ensemble.labels = {"a", "b"};
  blank.calibrator.weights = {1};
  blank.network =
      std::make_shared<flow_network>(size % 2 == 0 ? flow_network{convolution::network_for(2)}
                                                   : flow_network{recurrent_network(2)});
  std::vector<std::uint8_t> file = encode_model(blank);
  const auto body = std::span(file).subspan(body_offset);
  for (std::size_t index = 0; index < std::min(size, body.size()); ++index)
    body[index] ^= data[index];
  const XXH128_hash_t hash = XXH3_128bits(body.data(), body.size());
  std::memcpy(&file[body_offset - sizeof hash], &hash, sizeof hash);
  const auto model = decode_model(file);
  if (!model) return 0;
  fuzz::must(encode_model(*model) == file);
  const segment packet{.size = 16, .wire_size = 16};
  const flow_opening opening{transport::udp, {&packet, 1}, file};
  const verdict answer = classify_flow(*model, opening);
  fuzz::must(answer.confidence >= 0 && answer.confidence <= 1);
  static_cast<void>(explanation::flow_explainer(*model).explain(opening, answer));
  return 0;
}
