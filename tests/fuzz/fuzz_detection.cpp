// Takes any bytes through the readers of traffic, the flow table, the features and the vote.

#include <troupe/support/text.hpp>
#include "actors/apps/detection/packets/payload_facts.hpp"
#include "actors/apps/detection/pipeline.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/input/traffic_input.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::detection;
  using troupe::fuzz::must;
  const std::string_view text = troupe::as_text({data, size});
  must(read_server_name(text).size() <= 255);
  must(read_dns_query(text, size + 9).value_or(dns_question{}).name.size() <= 255);

  const auto check = [](const incident& alert) {
    must(alert.first_seen <= alert.last_seen && silence::parse(alert.silence).has_value());
    must(to_eve_line(alert, "input").find('\n') == std::string::npos);
  };
  const auto statistics = [](const batch_ptr& batch) { return evaluate_statistics(*batch); };
  pipeline flows({.engines = {{"statistics", statistics}}, .max_tracked = 8, .on_closed = check});
  const auto report =
      read_traffic({data, size}, "input",
                   {.on_record = [&](flow_record&& record) { flows.add(std::move(record)); },
                    .max_open_flows = 8});
  flows.finish();
  must(!report || report->records == flows.counts().records);
  return 0;
}
