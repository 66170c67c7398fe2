// Sends any bytes to the HTTP server: paths, headers, tokens and bodies. The first byte says into which
// pieces the network cuts them. `simulated_server` throws if a rule is broken.
#include <cstdint>

#include "runtime/apps/discovery/accept_header.hpp"
#include "runtime/http/responses.hpp"
#include "tests/runtime/http/simulated_server.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::http;
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::size_t piece = 1 + std::size_t{data[0]} * data[0];
  simulated_server server;
  server.settings.body_limit_bytes = 256;
  server.configure();
  const auto id = server.connect();
  for (std::size_t offset = 0; offset < bytes.size(); offset += piece) {
    server.write(id, bytes.substr(offset, piece));
    while (const auto& request = server.peers[id].at_handler) {
      static_cast<void>(accepts_gzip(request->header("Accept-Encoding").value_or("")));
      static_cast<void>(troupe::detail::prefers_protobuf(request->header("Accept").value_or("")));
      server.finish(id);
    }
  }
  for (const auto& line : server.log->lines())
    require(line.find('\n') == line.npos, "no client forges a log line");
  require_rest(server);
  static_cast<void>(token_set().add_hashes(std::string(bytes), "hashes"));
  return 0;
}
