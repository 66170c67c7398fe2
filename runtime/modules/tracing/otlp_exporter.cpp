#include "runtime/modules/tracing/otlp_exporter.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/parse_json.hpp"
#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

http_fields headers_of(const exporter_setup& setup) {
  http_fields fields = setup.headers;
  fields.emplace_back("Content-Type",
                      setup.is_json ? "application/json" : "application/x-protobuf");
  if (setup.is_gzip) fields.emplace_back("Content-Encoding", "gzip");
  const auto names_agent = [](const auto& field) {
    return equal_ignoring_case(field.first, "User-Agent");
  };
  if (std::ranges::none_of(fields, names_agent))
    fields.emplace_back("User-Agent", "Troupe-OTLP-Exporter/" TROUPE_VERSION);
  return fields;
}

std::uint64_t rejected_in(const std::string& body, bool is_json) {
  if (!is_json) {
    otlp::ExportResponse response;
    if (!response.ParseFromString(body)) return 0;
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(0, response.partial_success().rejected_spans()));
  }
  const nlohmann::json::json_pointer path("/partialSuccess/rejectedSpans");
  const result<nlohmann::json> response = parse_json(body);
  if (!response || !response->contains(path)) return 0;
  const nlohmann::json& count = response->at(path);
  return parse_number<std::uint64_t>(count.is_string() ? count.get<std::string>() : count.dump())
      .value_or(0);
}

}  // namespace

// The words of the collector are left out, since it might repeat a header in them.
otlp_exporter::outcome otlp_exporter::send(std::span<const span> batch) {
  const otlp::Traces traces = to_otlp(batch);
  std::string body = setup_.is_json ? to_json(traces) : traces.SerializeAsString();
  if (setup_.is_gzip) body = http::gzip(std::move(body));
  const result<http_response> sent =
      connection_.send({.url = setup_.url,
                        .headers = headers_of(setup_),
                        .body = body,
                        .timeout = setup_.timeout,
                        .max_response_bytes = 65'536,
                        .cuts_response = true,
                        .ca_file = setup_.certificate_file,
                        .certificate_file = setup_.client_certificate_file,
                        .key_file = setup_.client_key_file,
                        .should_stop = should_stop_,
                        .accepts_compression = true});
  if (!sent) return {{}, concat({"the collector is not reached: ", sent.error().text})};
  const http_response& response = *sent;
  outcome out{{.status = response.status}, {}};
  if (response.retry_after > duration{0}) out.response.retry_after = response.retry_after;
  if (response.status / 100 != 2) {
    out.problem = concat({"the collector answers with status ", std::to_string(response.status)});
    return out;
  }
  out.response.rejected_spans = rejected_in(response.body, setup_.is_json);
  if (out.response.rejected_spans > 0)
    out.problem = "the collector rejects some spans; its log says why";
  return out;
}

}  // namespace troupe::tracing
