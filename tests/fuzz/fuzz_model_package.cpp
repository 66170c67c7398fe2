// Reads any bytes as the package of a model, and as a signature and keys.
#include <troupe/support/text.hpp>

#include "actors/modules/models/trust.hpp"
#include "tests/fuzz/must.hpp"

namespace {

using namespace troupe::models;
using troupe::fuzz::must;

void read_package(std::string_view text) {
  const auto model = unpack(text);
  if (!model) return;
  const auto described = manifest::of(*model);
  must(described && manifest::parse(described->text()));
  static const public_key key = secret_key({1}).public_part();
  const trust rules{true, 1000, {{key_id_of(key.number), key}}, {}, {{model->name, "1.0"}}};
  std::vector<std::string> contents;
  for (const troupe::model_file& file : model->files) contents.push_back(file.bytes);
  must(!rules.verify(*described, contents));  // No seed is signed by this key.
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = troupe::as_text({data, size});
  read_package(text);
  if (const auto proof = signature::parse(text); proof && text.size() < 9000)
    must(signature::parse(proof->file())->of_file == proof->of_file);
  if (const auto key = public_key::parse(text)) must(*public_key::parse(key->file()) == *key);
  if (const auto key = secret_key::parse(text, ""))
    must(secret_key::parse(key->file(), "")->public_part() == key->public_part());
  return 0;
}
