#include "runtime/modules/tracing/otlp_exporter.hpp"

#include <curl/curl.h>
#include <troupe/support/number_text.hpp>

#include "messages/parse_json.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

using header_list = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

// The rest of a longer response is not needed.
std::size_t append_response(char* data, std::size_t size, std::size_t count, void* target) {
  constexpr std::size_t max_bytes = 65'536;
  auto& body = *static_cast<std::string*>(target);
  body.append(data, std::min(size * count, max_bytes - body.size()));
  return size * count;
}

int check_progress(void* exporter, curl_off_t /*to_receive*/, curl_off_t /*received*/,
                   curl_off_t /*to_send*/, curl_off_t /*sent*/) {
  return static_cast<const otlp_exporter*>(exporter)->has_given_up() ? 1 : 0;
}

header_list headers_of(const exporter_setup& setup) {
  http_fields fields = setup.headers;
  fields.emplace_back("Content-Type",
                      setup.is_json ? "application/json" : "application/x-protobuf");
  fields.emplace_back("Expect", "");
  if (setup.is_gzip) fields.emplace_back("Content-Encoding", "gzip");
  header_list out(nullptr, &curl_slist_free_all);
  for (const auto& [name, value] : fields) {
    curl_slist* const longer = curl_slist_append(out.get(), concat({name, ": ", value}).c_str());
    if (longer == nullptr) throw std::bad_alloc();
    if (!out) out.reset(longer);
  }
  return out;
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

otlp_exporter::otlp_exporter(exporter_setup setup)
    : setup_(std::move(setup)), connection_(curl_easy_init(), &curl_easy_cleanup) {
  CURL* const curl = connection_.get();
  if (curl == nullptr) throw std::runtime_error("libcurl cannot start");
  curl_easy_setopt(curl, CURLOPT_URL, setup_.url.c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "Troupe-OTLP-Exporter/" TROUPE_VERSION);
  curl_easy_setopt(curl, CURLOPT_ACCEPT_ENCODING, "gzip");
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, setup_.timeout / std::chrono::milliseconds(1));
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &append_response);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &check_progress);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, this);
  const auto set_file = [curl](CURLoption option, const std::string& file) {
    if (!file.empty()) curl_easy_setopt(curl, option, file.c_str());
  };
  set_file(CURLOPT_CAINFO, setup_.certificate_file);
  set_file(CURLOPT_SSLCERT, setup_.client_certificate_file);
  set_file(CURLOPT_SSLKEY, setup_.client_key_file);
}

// The words of the collector are left out, since it might repeat a header in them.
otlp_exporter::outcome otlp_exporter::send(std::span<const span> batch) {
  const otlp::Traces traces = to_otlp(batch);
  http_response request{.body = setup_.is_json ? to_json(traces) : traces.SerializeAsString()};
  if (setup_.is_gzip) http::compress(request);
  const header_list headers = headers_of(setup_);
  std::string body;
  CURL* const curl = connection_.get();
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.data());
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
  if (const CURLcode code = curl_easy_perform(curl); code != CURLE_OK)
    return {{}, concat({"the collector is not reached: ", curl_easy_strerror(code)})};
  long status = 0;  // NOLINT(google-runtime-int): the type of libcurl
  curl_off_t pause = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &pause);
  outcome out{{.status = static_cast<int>(status)}, {}};
  if (pause > 0)
    out.response.retry_after = std::chrono::seconds(std::min<curl_off_t>(pause, 86'400));
  if (status / 100 != 2) {
    out.problem = concat({"the collector answers with status ", std::to_string(status)});
    return out;
  }
  out.response.rejected_spans = rejected_in(body, setup_.is_json);
  if (out.response.rejected_spans > 0)
    out.problem = "the collector rejects some spans; its log says why";
  return out;
}

}  // namespace troupe::tracing
