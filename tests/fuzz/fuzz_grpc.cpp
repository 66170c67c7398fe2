// Plays a gRPC client whose steps the input chooses: calls, data, resets, windows, raw frames and pauses.
// `simulated_grpc` throws if a rule is broken. The same bytes go through each parser of grpc_wire.hpp.
#include <fuzzer/FuzzedDataProvider.h>

#include <array>
#include <cstdint>

#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/simulated_grpc.hpp"

namespace {

using namespace troupe::http;

void check_wire(const std::string& bytes) {
  require(decode_grpc_message(encode_grpc_message(bytes.substr(0, 2048))) == bytes.substr(0, 2048),
          "a status message returns");
  static_cast<void>(decode_grpc_message(bytes));
  if (const auto timeout = parse_grpc_timeout(bytes))
    require(parse_grpc_timeout(grpc_timeout_text(*timeout)) >= timeout, "no timeout shrinks");
  troupe::http_fields metadata;
  require(add_grpc_metadata(metadata, "a-bin",
                            encode_grpc_metadata({{"a-bin", bytes}})->at(0).second) &&
              metadata.at(0).second == bytes,
          "binary metadata returns");
  static_cast<void>(add_grpc_metadata(metadata, "a-bin", bytes));
  const grpc_frame packed{bytes, grpc_encoding::gzip};
  const auto message = grpc_unpack(packed, UINT32_MAX);
  require(!message || message->size() == packed.known_size(),
          "a message has the size it announces");
  const auto inflated = grpc_unpack({bytes, grpc_encoding::deflate}, 1000);
  require(!inflated || inflated->size() <= 1000, "no message inflates beyond its limit");
}

std::string next_frames(FuzzedDataProvider& input, std::uint32_t& next_stream) {
  constexpr std::array methods{"t/Echo",  "t/Chat",  "t/Hold", "t/HoldStream",
                               "t/Watch", "t/Order", "t"};
  constexpr std::array names{"a",     "grpc-timeout",  "grpc-encoding",
                             "a-bin", "authorization", "traceparent"};
  const auto step = input.ConsumeIntegralInRange(0, 8);
  const auto choice = input.ConsumeIntegral<std::uint8_t>();
  const std::uint32_t stream =
      1 + 2 * (input.ConsumeIntegral<std::uint8_t>() % (next_stream / 2 + 1));
  std::string text = input.ConsumeRandomLengthString(300);
  switch (step) {
    case 0:
      return frames::open(std::exchange(next_stream, next_stream + 2), methods.at(choice % 7U),
                          {{names.at(choice / 7U % 6U), text}});
    case 1:
      return frames::open(std::exchange(next_stream, next_stream + 2), methods.at(choice % 7U),
                          {{"grpc-encoding", choice < 128 ? "gzip" : "deflate"}});
    case 2: return frames::data(stream, grpc_pack(text, (choice & 2U) != 0), (choice & 1U) != 0);
    case 3: return frames::data(stream, text, (choice & 1U) != 0);
    case 4: return frames::reset(stream);
    case 5: return frames::frame(NGHTTP2_WINDOW_UPDATE, 0, stream, frames::number(choice));
    case 6:
      return frames::frame(choice % 10U, input.ConsumeIntegral<std::uint8_t>(),
                           choice < 128 ? stream : 0, text);
    case 8:
      return frames::request(std::exchange(next_stream, next_stream + 2), "GET", "/live" + text);
    default: return text;
  }
}

void disturb(simulated_grpc& server, std::uint8_t choice) {
  const troupe::grpc_call_ptr call = server.held.empty() ? nullptr : server.held.back();
  switch (choice % 32U) {
    case 1: return server.advance(std::chrono::seconds(choice / 2));
    case 2: server.peers.at(1).reads = choice < 128; return;
    case 3: return server.state.drain();
    case 4: return server.state.stop(server.now);
    case 5: return server.state.abandon_handlers(server.now);
    case 6: return server.held.clear();
    case 7: return call ? call->write(std::string(std::size_t{choice} * 100, 'a'), [] {}) : void();
    case 8: return call ? call->reply("a") : void();
    default: return;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  check_wire({reinterpret_cast<const char*>(data), size});
  FuzzedDataProvider input(data, size);
  simulated_grpc server;
  server.settings.body_limit_bytes = 256;
  server.settings.buffer_bytes = 64U << 10U;
  server.settings.client_requests = 4;
  server.configure();
  const auto id = server.connect(frames::start(input.ConsumeIntegral<std::uint8_t>()));
  for (std::uint32_t next_stream = 1; input.remaining_bytes() > 0;) {
    server.peers.at(id).unread += next_frames(input, next_stream);
    const auto choice = input.ConsumeIntegral<std::uint8_t>();
    disturb(server, choice);
    if (choice % 4U != 3) server.settle();
  }
  server.require_rest();
  frames::reader().add(server.peers.at(id).output);
  for (const auto& line : server.log->lines())
    require(line.find('\n') == line.npos, "no client forges a log line");
  return 0;
}
