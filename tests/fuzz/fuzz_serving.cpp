// Reads any bytes as a file from the registry, and as each form of a request to served trees.

#include <troupe/support/text.hpp>

#include "actors/modules/serving/model_data.hpp"
#include "actors/modules/serving/tree_scorer.hpp"
#include "tests/actors/trees/small_model.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using troupe::payload;
  static const troupe::serving::tree_scorer scorer(
      *troupe::tree_model::read(troupe::test::small_model()));
  const auto score = [](const payload& request) {
    const auto response = scorer.score(request, [] { return false; });
    troupe::fuzz::must(!response || !response->check());
  };
  const std::string bytes(troupe::as_text({data, size}));
  static_cast<void>(troupe::serving::check_is_data("weights", bytes));
  score({payload::form::json, bytes});
  if (const auto request = payload::parse(bytes)) {
    troupe::fuzz::must(*payload::parse(request->SerializeAsString()) == *request);
    score(*request);
  }
  return 0;
}
