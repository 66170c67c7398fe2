// Reads any bytes as a forest. They also overwrite a part of a real one, with a checksum that fits.

#include <troupe/support/text.hpp>

#include <bit>

#include "actors/apps/detection/models/flow_forest.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using namespace troupe::detection;
  static const std::string whole = [] {
    rng random(1);
    return flow_forest::fit({std::vector<forest_point>(forest_sample_flows), forest_sample_flows},
                            random)
        ->bytes();
  }();
  const std::string_view text = as_text({data, size});
  if (const auto forest = flow_forest::read(text); !forest)
    fuzz::must(!forest.error().text.empty());
  if (size < 2) return 0;
  std::string changed = whole.substr(0, whole.size() - 8);
  changed.replace(data[0] * std::size_t{256} + data[1], size - 2, text.substr(2));
  const auto sum = std::bit_cast<std::array<char, 8>>(anomalies::checksum_of(changed));
  const auto forest = flow_forest::read(changed.append(sum.begin(), sum.end()));
  if (forest) fuzz::must((*forest)->score({}) <= 1 && (*forest)->bytes() == changed);
  return 0;
}
