// The variables are those of OpenTelemetry's "Environment Variable Specification" and "Protocol Exporter".

#include "runtime/modules/tracing/tracing_setup.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <set>
#include <sstream>

#include "messages/codecs/percent.hpp"
#include "runtime/shared/secret_rule.hpp"

namespace troupe::tracing {
namespace {

std::optional<std::string> percent_decoded(std::string_view text) {
  std::optional<std::string> out = codecs::decode_percent(text);
  if (out && std::ranges::any_of(*out, is_control)) return std::nullopt;
  return out;
}

class setup_reader {
 public:
  explicit setup_reader(const environment_reader& variable) : variable_(variable) {}

  void read_sampler(const tracing_settings& settings) {
    static const std::map<std::string, sampler_kind> kinds{{"all", sampler_kind::all},
                                                           {"none", sampler_kind::none},
                                                           {"random", sampler_kind::random},
                                                           {"errors", sampler_kind::errors},
                                                           {"adaptive", sampler_kind::adaptive}};
    sampling_rules& rules = out.sampling = {sampler_kind::errors, settings.ratio, settings.rate};
    const std::string name =
        settings.sampler == "auto" ? word("OTEL_TRACES_SAMPLER") : settings.sampler;
    if (settings.sampler == "auto" && word("OTEL_SDK_DISABLED") == "true") {
      rules.kind = sampler_kind::none;
    } else if (kinds.contains(name)) {
      rules.kind = kinds.at(name);
    } else if (!name.empty()) {
      read_standard_sampler(name);
    }
  }

  void read_process(const tracing_settings& settings) {
    resource& process = out.process;
    for (const auto& [key, value] : pairs("OTEL_RESOURCE_ATTRIBUTES").value_or(http_fields{})) {
      if (key == "service.name") process.program = span_text(value);
      if (key == "service.instance.id") process.node = span_text(value);
      if (key == "service.version") process.version = span_text(value);
      process.attributes.push_back({span_text(key), span_text(value)});
    }
    for (const std::string& name : {variable_("OTEL_SERVICE_NAME"), settings.service_name}) {
      if (!name.empty()) process.program = span_text(name);
    }
  }

  void read_exporter(const tracing_settings& settings, detail::grpc_connector connect) {
    exporter_setup& exporter = out.exporter;
    const std::string protocol =
        settings.protocol == "auto" ? word(exporter_name("PROTOCOL")) : settings.protocol;
    const std::string url = url_of(settings, protocol == "grpc");
    if (url.empty()) return;
    const auto headers = pairs(exporter_name("HEADERS"));
    if (!url.starts_with("http://") && !url.starts_with("https://"))
      return report("the endpoint", "must begin with http:// or https://; nothing is exported");
    if (!std::set<std::string>{"", "http/protobuf", "http/json", "grpc"}.contains(protocol))
      return report(exporter_name("PROTOCOL"),
                    "must be http/protobuf, http/json or grpc; nothing is exported");
    if (protocol == "grpc" && connect == nullptr)
      return report("the protocol grpc",
                    "needs a program that lists tracing_module_with_grpc(); nothing is exported");
    if (!headers) return;
    // Nothing says which header is a key.
    if ((!headers->empty() || http::has_credentials(url)) &&
        !http::may_send_secret(http::host_in_url(url), url.starts_with("https://"))) {
      return report("the endpoint", concat({"needs https:// for headers or a password, since ",
                                            http::secret_rule, "; nothing is exported"}));
    }
    const std::string compression = word(exporter_name("COMPRESSION"));
    if (!compression.empty() && compression != "gzip" && compression != "none")
      report(exporter_name("COMPRESSION"), "must be gzip or none");
    const auto time = [this](const std::string& name, double fallback) {
      return std::chrono::milliseconds(
          static_cast<std::int64_t>(std::ceil(number(name, 0, INT32_MAX).value_or(fallback))));
    };
    exporter = {.url = url,
                .is_json = protocol == "http/json",
                .connect_by_grpc = protocol == "grpc" ? connect : nullptr,
                .is_gzip = compression == "gzip",
                .headers = *headers,
                .timeout = time(exporter_name("TIMEOUT"), 10'000),
                .certificate_file = variable_(exporter_name("CERTIFICATE")),
                .client_certificate_file = variable_(exporter_name("CLIENT_CERTIFICATE")),
                .client_key_file = variable_(exporter_name("CLIENT_KEY")),
                .batches = {.max_batch = static_cast<std::size_t>(
                                number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1, 10'000).value_or(512)),
                            .delay = time("OTEL_BSP_SCHEDULE_DELAY", 5000)}};
  }

  /// Call it last.
  void name_what_is_ignored() {
    const std::string disabled = word("OTEL_SDK_DISABLED");
    if (!disabled.empty() && disabled != "true" && disabled != "false")
      report("OTEL_SDK_DISABLED", "must be true or false");
    const std::vector<std::string> propagators = words("OTEL_PROPAGATORS");
    name_others("OTEL_PROPAGATORS", {"tracecontext"},
                std::ranges::count(propagators, "tracecontext") > 0,
                "Troupe reads and sends only traceparent and tracestate");
    name_others("OTEL_TRACES_EXPORTER", {"otlp", "none"},
                !out.exporter.url.empty() || disabled == "true",
                "Troupe exports only with otlp, and `trace export` writes a file");
    for (const char* name :
         {"OTEL_CONFIG_FILE", "OTEL_EXPERIMENTAL_CONFIG_FILE", "OTEL_BSP_EXPORT_TIMEOUT",
          "OTEL_BSP_MAX_QUEUE_SIZE", "OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT",
          "OTEL_ATTRIBUTE_COUNT_LIMIT", "OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT",
          "OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "OTEL_SPAN_EVENT_COUNT_LIMIT",
          "OTEL_EVENT_ATTRIBUTE_COUNT_LIMIT", "OTEL_EXPORTER_ZIPKIN_ENDPOINT"}) {
      if (!word(name).empty()) out.notes.push_back(concat({name, " is ignored"}));
    }
  }

  tracing_setup out;

 private:
  // Only the words of the specification are repeated, since any other might be a secret.
  void name_others(const std::string& name, std::initializer_list<std::string_view> supported,
                   bool is_harmless, std::string_view advice) {
    constexpr std::array specified{"baggage", "b3",      "b3multi",    "jaeger",
                                   "xray",    "ottrace", "none",       "zipkin",
                                   "console", "logging", "otlp/stdout"};
    std::vector<std::string> others = words(name);
    std::erase_if(others,
                  [&](const std::string& each) { return std::ranges::count(supported, each) > 0; });
    if (others.empty()) return;
    for (std::string& each : others) {
      if (std::ranges::count(specified, each) == 0) each = "an unknown name";
    }
    (is_harmless ? out.notes : out.problems)
        .push_back(concat({name, " has ", join(others, " and "), ", which is ignored: ", advice}));
  }

  [[nodiscard]] std::vector<std::string> words(const std::string& name) const {
    std::vector<std::string> found;
    std::istringstream list(word(name));
    for (std::string each; std::getline(list, each, ',');) {
      if (!trimmed(each).empty()) found.emplace_back(trimmed(each));
    }
    return found;
  }

  void read_standard_sampler(std::string_view name) {
    constexpr std::string_view prefix = "parentbased_";
    sampling_rules rules{.kind = sampler_kind::random, .follows_parent = name.starts_with(prefix)};
    if (rules.follows_parent) name.remove_prefix(prefix.size());
    if (name == "traceidratio") {
      rules.ratio = number("OTEL_TRACES_SAMPLER_ARG", 0, 1).value_or(1);
    } else if (name == "always_off") {
      rules.ratio = 0;
      if (!rules.follows_parent) rules.kind = sampler_kind::none;
    } else if (name != "always_on") {
      return report("OTEL_TRACES_SAMPLER", "names no sampler that Troupe has");
    }
    out.sampling = rules;
  }

  [[nodiscard]] std::string url_of(const tracing_settings& settings, bool is_grpc) const {
    const char* const usual_base = is_grpc ? "http://localhost:4317" : "http://localhost:4318";
    std::string base = settings.endpoint;
    if (base.empty()) {
      const std::vector<std::string> exporters = words("OTEL_TRACES_EXPORTER");
      const bool is_named = std::ranges::count(exporters, "otlp") > 0;
      if ((!exporters.empty() && !is_named) || word("OTEL_SDK_DISABLED") == "true") return {};
      if (std::string whole = variable_("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"); !whole.empty())
        return whole;
      base = variable_("OTEL_EXPORTER_OTLP_ENDPOINT");
      if (base.empty() && is_named) base = usual_base;
    }
    if (base.empty() || is_grpc) return base;
    return concat({base, base.ends_with('/') ? "" : "/", "v1/traces"});
  }

  [[nodiscard]] std::string exporter_name(std::string_view option) const {
    const std::string specific = concat({"OTEL_EXPORTER_OTLP_TRACES_", option});
    return variable_(specific).empty() ? concat({"OTEL_EXPORTER_OTLP_", option}) : specific;
  }

  [[nodiscard]] std::string word(const std::string& name) const {
    std::string text(trimmed(variable_(name)));
    for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return text;
  }

  std::optional<double> number(const std::string& name, double min, double max) {
    const std::string text = word(name);
    const auto value = parse_number<double>(text);
    if (value && *value >= min && *value <= max) return value;
    if (!text.empty())
      report(name, concat({"must be a number from ", fixed_number(min, 0), " to ",
                           fixed_number(max, 0)}));
    return std::nullopt;
  }

  std::optional<http_fields> pairs(const std::string& name) {
    const std::string all = variable_(name);
    http_fields found;
    for (std::string_view rest = all; !rest.empty();) {
      const std::string_view pair = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(rest.size(), pair.size() + 1));
      if (trimmed(pair).empty()) continue;
      const std::size_t equals = pair.find('=');
      const auto key = percent_decoded(trimmed(pair.substr(0, equals)));
      const auto value = percent_decoded(trimmed(pair.substr(equals + 1)));
      if (equals == std::string_view::npos || !key || key->empty() || !value) {
        report(name, "must be key=value,key=value in percent-encoding, without control characters");
        return std::nullopt;
      }
      found.emplace_back(*key, *value);
    }
    return found;
  }

  void report(std::string_view name, std::string_view problem) {
    out.problems.push_back(concat({name, " ", problem}));
  }

  const environment_reader& variable_;
};

}  // namespace

tracing_setup make_setup(const tracing_settings& settings, const environment_reader& variable,
                         detail::grpc_connector connect) {
  setup_reader reader(variable);
  reader.read_sampler(settings);
  reader.read_process(settings);
  reader.read_exporter(settings, connect);
  reader.name_what_is_ignored();
  return std::move(reader.out);
}

}  // namespace troupe::tracing
