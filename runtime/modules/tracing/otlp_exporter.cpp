#include "runtime/modules/tracing/otlp_exporter.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <array>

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

grpc_target target_of(const exporter_setup& setup) {
  http_fields metadata = setup.headers;
  for (auto& [name, value] : metadata) {
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  if (!http_request{.headers = metadata}.header("user-agent"))
    metadata.emplace_back("user-agent", "Troupe-OTLP-Exporter/" TROUPE_VERSION);
  return {.url = setup.url,
          .metadata = std::move(metadata),
          .ca_file = setup.certificate_file,
          .certificate_file = setup.client_certificate_file,
          .key_file = setup.client_key_file,
          .uses_gzip = setup.is_gzip};
}

/// The fields with one number in a message whose type the program lacks.
struct loose_fields {
  loose_fields(const std::string& message, int number) {
    using google::protobuf::UnknownField;
    google::protobuf::UnknownFieldSet fields;
    if (!fields.ParseFromString(message)) return;
    for (int index = 0; index < fields.field_count(); ++index) {
      const UnknownField& field = fields.field(index);
      if (field.number() != number) continue;
      if (field.type() == UnknownField::TYPE_VARINT) integer = field.varint();
      if (field.type() == UnknownField::TYPE_LENGTH_DELIMITED)
        texts.push_back(field.length_delimited());
    }
  }
  [[nodiscard]] std::string text() const { return texts.empty() ? "" : texts.back(); }

  std::vector<std::string> texts;
  std::uint64_t integer = 0;
};

// The details of a google.rpc.Status (3) are Any (1: type, 2: value). RetryInfo has a Duration (1) of seconds and nanoseconds.
std::optional<duration> retry_info_in(const http_fields& trailers) {
  const http_request holder{.headers = trailers};
  const std::string status(holder.header("grpc-status-details-bin").value_or(""));
  for (const std::string& detail : loose_fields(status, 3).texts) {
    if (!loose_fields(detail, 1).text().ends_with("/google.rpc.RetryInfo")) continue;
    const std::string delay = loose_fields(loose_fields(detail, 2).text(), 1).text();
    return std::chrono::seconds(std::min<std::uint64_t>(loose_fields(delay, 1).integer, 86'400)) +
           std::chrono::nanoseconds(loose_fields(delay, 2).integer % 1'000'000'000);
  }
  return std::nullopt;
}

}  // namespace

export_response export_response_of(const grpc_outcome& outcome) {
  constexpr std::array passing{grpc_code::cancelled,   grpc_code::deadline_exceeded,
                               grpc_code::aborted,     grpc_code::out_of_range,
                               grpc_code::unavailable, grpc_code::data_loss};
  const grpc_code code = outcome.status.code;
  if (code == grpc_code::ok)
    return {.status = 200, .rejected_spans = rejected_in(outcome.message, false)};
  const std::optional<duration> pause = retry_info_in(outcome.trailers);
  const bool is_retryable =
      std::ranges::count(passing, code) > 0 || (code == grpc_code::resource_exhausted && pause);
  return {.status = is_retryable ? 503 : 400, .retry_after = pause};
}

otlp_exporter::outcome otlp_exporter::send_by_grpc(const std::string& message) {
  if (!grpc_connection_) grpc_connection_ = setup_.connect_by_grpc(target_of(setup_));
  const grpc_outcome sent =
      grpc_connection_("opentelemetry.proto.collector.trace.v1.TraceService/Export", message,
                       setup_.timeout, should_stop_);
  outcome out{export_response_of(sent), {}};
  if (sent.failure == errc::bad_input) {
    out.problem = "the headers of the export are no valid metadata of gRPC";
  } else if (sent.failure != errc::none) {
    out.problem = concat({"the collector is not reached: ", sent.status.message});
  } else if (sent.status.code != grpc_code::ok) {
    out.problem = concat({"the collector answers with status ", to_string(sent.status.code)});
  } else if (out.response.rejected_spans > 0) {
    out.problem = "the collector rejects some spans; its log says why";
  }
  return out;
}

// The words of the collector are left out, since it might repeat a header in them.
otlp_exporter::outcome otlp_exporter::send(std::span<const span> batch) {
  const otlp::Traces traces = to_otlp(batch);
  std::string body = setup_.is_json ? to_json(traces) : traces.SerializeAsString();
  if (setup_.connect_by_grpc != nullptr) return send_by_grpc(body);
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
