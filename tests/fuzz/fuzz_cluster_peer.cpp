// Sends any bytes to a node as a stranger, and any frames as a member.

#include <fuzzer/FuzzedDataProvider.h>

#include "chaos/cluster/simulated_cluster.hpp"
#include "tests/fuzz/must.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

// A valid frame, into which the fuzzer's bytes are merged. They would rarely hit a name or an id alone.
wire::Frame make_frame(FuzzedDataProvider& input, chaos::simulated_cluster& nodes) {
  wire::Frame frame;
  google::protobuf::MessageLite* changed = &frame;
  const auto& record = nodes[input.ConsumeBool() ? 1 : 0].state().members().self().record;
  if (input.ConsumeBool()) {
    changed = &(*frame.mutable_view()->add_members() = record);
  } else if (input.ConsumeBool()) {
    auto& call = *frame.mutable_call();
    call.set_service(std::to_string(input.ConsumeIntegralInRange(0, 3)));
    call.set_target(record.name());
    call.set_remaining_ns(1'000'000'000);
    changed = &call;
  }
  static_cast<void>(changed->MergeFromString(input.ConsumeRandomLengthString(200)));
  return frame;
}

void play(FuzzedDataProvider& input) {
  chaos::simulated_cluster nodes(1);
  nodes.world.keeps_log = false;
  for (int kind = 0; kind < 4; ++kind)
    nodes.add_service(std::to_string(kind), static_cast<wire::Offer::Kind>(kind), true);
  nodes.start(0, {});
  nodes.start(1, {.seeds = {0}});
  nodes.world.events.run_for(50ms);
  constexpr connection_id stranger = 1'000'000;
  nodes[0].accepted(stranger, "stranger");
  for (int step = 0; step < 20 && input.remaining_bytes() > 0; ++step) {
    if (input.ConsumeBool()) {
      nodes[0].received(stranger, input.ConsumeRandomLengthString());
    } else {
      nodes[1].run([&] { nodes[1].state().links().send("node-0", make_frame(input, nodes)); });
    }
    nodes.world.events.run_for(input.ConsumeIntegral<std::uint8_t>() * 1ms);
  }
  nodes.world.events.run_for(300ms);
  fuzz::must(nodes[0].state().view().self == "node-0");
}

}  // namespace
}  // namespace troupe::cluster

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  FuzzedDataProvider input(data, size);
  troupe::cluster::play(input);
  return 0;
}
