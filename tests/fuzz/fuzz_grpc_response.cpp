// Gives any bytes to the client's side of a connection. Each of its calls ends once, within the limits.

#include <troupe/support/text.hpp>

#include "runtime/grpc/client/call_rules.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::grpc_client;
  using troupe::fuzz::must;
  const troupe::grpc_target target{.url = "http://a.invalid", .max_response_bytes = 256};
  client_session session(max_body_bytes(target));
  for (int call = 0; call < 2; ++call) session.start(*make_exchange(target, "a.B/C", "x", {}));
  std::string output;
  must(!session.write_to(output));
  output.clear();
  if (!session.receive(troupe::as_text({data, size}))) static_cast<void>(session.write_to(output));
  session.close("the input has ended");
  const std::vector<exchange> calls = session.take_ended();
  must(calls.size() == 2);
  for (const exchange& ended : calls) {
    const troupe::grpc_outcome outcome = outcome_of(ended.response, target.max_response_bytes);
    must(outcome.message.size() <= target.max_response_bytes);
    must(static_cast<bool>(error_of("x", outcome)) ==
         (outcome.status.code != troupe::grpc_code::ok));
  }
  return 0;
}
