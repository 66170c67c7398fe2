// Reads any bytes as a request of the Open Inference Protocol, and returns its inputs as the outputs of a model.

#include <troupe/support/text.hpp>

#include "actors/modules/serving/inference_wire.hpp"
#include "messages/codecs/content_encoding.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::inference;
  const auto echo = [](const troupe::result<inference_request>& request) {
    if (!request) return;
    troupe::fuzz::must(!request->inputs.check());
    const auto outputs = outputs_of(request->inputs, request->form, "output");
    if (!outputs) return;
    const inference_response response{"model", "1", *outputs};
    static_cast<void>(write_http(response, request->form));
    static_cast<void>(message_of(response, request->form));
  };
  // The binary data follows the first line.
  const std::string_view bytes = troupe::as_text({data, size});
  const std::size_t end = std::min(bytes.find('\n'), size);
  echo(read_request(bytes.substr(0, end), bytes.substr(std::min(end + 1, size))));
  for (const char* encoding : {"gzip", "deflate"}) {
    const auto body = troupe::codecs::inflate_body(encoding, bytes, 20000);
    troupe::fuzz::must(!body || body->size() <= 20000);
  }
  const google::protobuf::LogSilencer quiet;
  proto::ModelInferRequest message;
  if (message.ParseFromArray(data, static_cast<int>(size))) echo(read_request(std::move(message)));
  return 0;
}
