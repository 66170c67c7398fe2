#include "runtime/modules/kafka/client.hpp"

#include <fmt/core.h>
#include <netdb.h>
#include <sys/socket.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>
#include <fstream>
#include <future>
#include <sstream>
#include <thread>

#include "runtime/shared/secret_rule.hpp"

namespace troupe::kafka {
namespace {

void check_property(std::string_view name) {
  constexpr std::array secrets{"password", "secret", "key.pem", "jaas.config"};
  constexpr std::array fixed{"acks",       "auto.commit.enable", "enable.auto.commit",
                             "group.id",   "auto.offset.store",  "partition.eof",
                             "only.error", "transactional.id"};
  const auto is_meant = [&](const char* ending) { return name.ends_with(ending); };
  if (std::ranges::any_of(secrets, is_meant)) {
    throw std::invalid_argument(fmt::format(
        "kafka.properties.{}: settings are logged; use kafka.password_file or kafka.key_file",
        name));
  }
  if (std::ranges::any_of(fixed, is_meant)) {
    throw std::invalid_argument(
        fmt::format("kafka.properties.{}: remove it, since the feed depends on its value", name));
  }
}

std::string read_password(const std::string& path) {
  std::array<char, 4097> line{};
  std::ifstream file(path);
  file.getline(line.data(), line.size());
  std::string password(tables::without_mark(line.data()));
  if (password.ends_with('\r')) password.pop_back();
  if (!file || password.empty()) {
    throw std::invalid_argument(fmt::format(
        "kafka.password_file: '{}' must be readable, and begin with a line of 1 to 4096 bytes",
        path));
  }
  return password;
}

std::string bytes_at(const void* data, std::size_t size) {
  return data == nullptr ? std::string() : std::string(static_cast<const char*>(data), size);
}

std::string_view header_of(const kafka_record& record, const std::string& name) {
  const auto found = record.headers.find(name);
  return found == record.headers.end() ? std::string_view() : found->second;
}

std::optional<std::int64_t> number_after(std::string_view label, std::string_view line) {
  const std::size_t start = line.find(label);
  if (start == std::string_view::npos) return std::nullopt;
  line.remove_prefix(start + label.size());
  return parse_number<std::int64_t>(line.substr(0, line.find_first_not_of("0123456789")));
}

std::string property_of(const rd_kafka_conf_t* configuration, const char* name) {
  std::array<char, 64> value{};
  std::size_t size = value.size();
  rd_kafka_conf_get(configuration, name, value.data(), &size);
  return value.data();
}

// A broker is [PROTOCOL://]HOST[:PORT].
void require_brokers_on_loopback(std::string list) {
  std::ranges::replace(list, ',', ' ');
  std::istringstream brokers(list);
  for (std::string broker; brokers >> broker;) {
    const std::size_t scheme_end = broker.find("://");
    if (http::may_send_secret(
            scheme_end == std::string::npos ? broker : broker.substr(scheme_end + 3), false))
      continue;
    throw std::invalid_argument(
        fmt::format("kafka.security: {}, so {} needs sasl_ssl", http::secret_rule, broker));
  }
}

// A broker on loopback may announce others that are not. It returns a value of `errno`.
int connect_for_plain_login(int socket, const sockaddr* address, int size, const char* /*broker*/,
                            void* /*client*/) {
  const auto length = static_cast<socklen_t>(size);
  std::array<char, NI_MAXHOST> host{};
  if (::getnameinfo(address, length, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0 ||
      !http::may_send_secret(host.data(), false))
    return EACCES;
  return ::connect(socket, address, length) == 0 || errno == EINPROGRESS ? 0 : errno;
}

std::string login_advice_for(const rd_kafka_conf_t* configuration) {
  constexpr int version_with_one_nonce = 0x02060100;
  if (rd_kafka_version() >= version_with_one_nonce ||
      !property_of(configuration, "security.protocol").starts_with("sasl") ||
      !property_of(configuration, "sasl.mechanisms").starts_with("SCRAM"))
    return {};
  return fmt::format(
      "librdkafka {} sends its nonce twice in SCRAM, so Kafka 4 rejects even the right password: "
      "load librdkafka 2.6.1 or later (see docs/guides/kafka.md), or use PLAIN over TLS or a "
      "certificate",
      rd_kafka_version_str());
}

}  // namespace

properties properties_of(const kafka_settings& settings) {
  if (settings.brokers.empty())
    throw std::invalid_argument("kafka.brokers is empty: set it to HOST:PORT");
  properties out{{"ssl.ca.location", settings.ca_file},
                 {"ssl.certificate.location", settings.certificate_file},
                 {"ssl.key.location", settings.key_file}};
  std::erase_if(out, [](const auto& entry) { return entry.second.empty(); });
  if (!out.empty() && !settings.security.ends_with("ssl"))
    throw std::invalid_argument("files for TLS need kafka.security: ssl or sasl_ssl");
  if (settings.security.starts_with("sasl") == settings.user.empty())
    throw std::invalid_argument("set both kafka.user and kafka.security: sasl_ssl, or neither");
  if (!settings.user.empty()) {
    out.insert({{"sasl.mechanisms", settings.sasl_mechanism},
                {"sasl.username", settings.user},
                {"sasl.password", read_password(settings.password_file)}});
  }
  out.insert({{"bootstrap.servers", settings.brokers},
              {"security.protocol", settings.security},
              {"client.id", "troupe"}});
  for (const auto& [name, value] : settings.properties) {
    check_property(name);
    out[name] = value;
  }
  if (equal_ignoring_case(out["security.protocol"], "sasl_plaintext"))
    require_brokers_on_loopback(out["bootstrap.servers"]);
  // Only a warning in the log tells that records have expired.
  if (out.contains("log_level") && parse_number<int>(out["log_level"]).value_or(4) < 4)
    out["log_level"] = "4";
  return out;
}

kafka_record record_of(const rd_kafka_message_t& message) {
  kafka_record out{.partition = message.partition,
                   .offset = message.offset,
                   .time_ms = rd_kafka_message_timestamp(&message, nullptr),
                   .key = bytes_at(message.key, message.key_len),
                   .value = bytes_at(message.payload, message.len),
                   .is_deletion = message.payload == nullptr};
  rd_kafka_headers_t* headers = nullptr;
  if (rd_kafka_message_headers(&message, &headers)) return out;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t index = 0; !rd_kafka_header_get_all(headers, index, &name, &value, &size);
       ++index)
    out.headers[name] = bytes_at(value, size);
  return out;
}

std::string id_of(const kafka_record& record, const kafka_feed_options& options) {
  return fmt::format("{}/{}/{}/{}", options.topic, record.partition, record.offset, record.time_ms);
}

trace_id trace_of(const kafka_record& record) {
  trace_id trace = tracing::trace_in(header_of(record, "traceparent"));
  if (trace != trace_id{})
    trace.position.probability = tracing::probability_in(trace_state_of(record)).value_or(1.0F);
  return trace;
}

std::string trace_state_of(const kafka_record& record) {
  return tracing::clean_state(header_of(record, "tracestate"));
}

client::client(rd_kafka_type_t type, const std::vector<properties>& layers, logger log,
               callbacks events)
    : log_(std::move(log)), events_(std::move(events)) {
  owned<rd_kafka_conf_t, rd_kafka_conf_destroy> configuration(rd_kafka_conf_new());
  std::array<char, 512> reason{};
  for (const properties& layer : layers) {
    for (const auto& [name, value] : layer) {
      if (rd_kafka_conf_set(configuration.get(), name.c_str(), value.c_str(), reason.data(),
                            reason.size()))
        throw std::invalid_argument(fmt::format("kafka.properties: {}", reason.data()));
    }
  }
  rd_kafka_conf_set(configuration.get(), "log.queue", "true", nullptr, 0);
  if (property_of(configuration.get(), "security.protocol") == "sasl_plaintext")
    rd_kafka_conf_set_connect_cb(configuration.get(), connect_for_plain_login);
  login_advice_ = login_advice_for(configuration.get());
  set_callbacks(configuration.get());
  handle_ = rd_kafka_new(type, configuration.get(), reason.data(), reason.size());
  if (handle_ == nullptr) throw std::invalid_argument(fmt::format("kafka: {}", reason.data()));
  std::ignore = configuration.release();  // The handle owns it now.
  rd_kafka_set_log_queue(handle_, nullptr);
  if (events_.on_rebalance) rd_kafka_poll_set_consumer(handle_);
  if (!events_.on_event) return;
  const queue_ptr queue(events_.on_rebalance ? rd_kafka_queue_get_consumer(handle_)
                                             : rd_kafka_queue_get_main(handle_));
  rd_kafka_queue_cb_event_enable(
      queue.get(), [](rd_kafka_t*, void* self) { static_cast<client*>(self)->events_.on_event(); },
      this);
}

client::~client() { rd_kafka_destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE); }

client_ptr new_client(rd_kafka_type_t type, const std::vector<properties>& layers, logger log,
                      client::callbacks events) {
  return client_ptr(
      std::make_unique<client>(type, layers, std::move(log), std::move(events)).release());
}

void end_client::operator()(client* ending) const noexcept {
  ending->mute();
  std::packaged_task<void()> destroy([ending] { const std::unique_ptr<client> owner(ending); });
  const std::future<void> destroyed = destroy.get_future();
  std::thread destroyer(std::move(destroy));
  if (destroyed.wait_for(std::chrono::seconds(1)) == std::future_status::ready) {
    destroyer.join();
  } else {
    destroyer.detach();
  }
}

void client::set_callbacks(rd_kafka_conf_t* configuration) {
  rd_kafka_conf_set_opaque(configuration, this);
  rd_kafka_conf_set_log_cb(
      configuration, [](const rd_kafka_t* handle, int, const char* facility, const char* text) {
        if (handle != nullptr)
          static_cast<client*>(rd_kafka_opaque(handle))->write_log(facility, text);
      });
  if (events_.on_rebalance) {
    rd_kafka_conf_set_rebalance_cb(
        configuration,
        [](rd_kafka_t*, rd_kafka_resp_err_t change, rd_kafka_topic_partition_list_t* list,
           void* self) { static_cast<client*>(self)->events_.on_rebalance(change, list); });
  }
  if (events_.on_delivery) {
    rd_kafka_conf_set_dr_msg_cb(configuration,
                                [](rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
                                  static_cast<client*>(self)->events_.on_delivery(*message);
                                });
  }
  if (events_.on_commit) {
    rd_kafka_conf_set_offset_commit_cb(
        configuration, [](rd_kafka_t*, rd_kafka_resp_err_t code,
                          rd_kafka_topic_partition_list_t* list, void* self) {
          // The code is set only if all partitions have failed.
          for (int index = 0; !code && list != nullptr && index < list->cnt; ++index)
            code = list->elems[index].err;
          static_cast<client*>(self)->events_.on_commit(code);
        });
  }
}

void client::write_log(std::string_view facility, const char* text) {
  if (facility == "OFFSET") note_reset(text);
  // Producer and consumer get the same properties, and each would complain of the other's. ERROR repeats
  // FAIL at each new attempt.
  if (facility == "CONFWARN" || facility == "ERROR")
    return log_.debug("kafka_client", {{"text", clean_text(text)}});
  log_.warn("kafka_client", {{"text", clean_text(text)}});
  if (facility != "FAIL") return;
  const std::string_view line = text;
  const std::size_t thread_end = line.find("]: ");
  connection_failure_ =
      clean_text(thread_end == std::string_view::npos ? line : line.substr(thread_end + 3));
  if (!login_advice_.empty() && line.find("SASL authentication error") != std::string_view::npos)
    connection_failure_ += "; " + login_advice_;
}

// librdkafka skips offsets that have expired, and has no event for it. A gap alone says nothing, since
// compaction and transactions leave gaps too. The line has "TOPIC [3]: offset reset (at offset 40".
void client::note_reset(std::string_view line) {
  const auto partition = number_after(" [", line);
  const auto offset = number_after("offset reset (at offset ", line);
  if (partition && offset) resets_[static_cast<std::int32_t>(*partition)].insert(*offset);
}

std::optional<std::int64_t> client::take_reset(std::int32_t partition, std::int64_t expected,
                                               std::int64_t offset) {
  std::set<std::int64_t>& offsets = resets_[partition];
  std::optional<std::int64_t> first;
  if (const auto found = offsets.lower_bound(expected); found != offsets.end() && *found < offset)
    first = *found;
  // Later ones belong to records that were fetched ahead, unless the log has become shorter.
  const bool goes_forward = expected >= 0 && expected < offset;
  offsets.erase(offsets.begin(), goes_forward ? offsets.upper_bound(offset) : offsets.end());
  return first;
}

topic_ptr client::topic(const std::string& name) const {
  topic_ptr out(rd_kafka_topic_new(handle_, name.c_str(), nullptr));
  if (!out) throw std::invalid_argument(failure(name, rd_kafka_last_error()).text);
  return out;
}

result<int> client::count_partitions(const std::string& name, int timeout_ms) const {
  const rd_kafka_metadata_t* response = nullptr;
  if (const auto code = rd_kafka_metadata(handle_, 0, topic(name).get(), &response, timeout_ms))
    return failure(name, code);
  const owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy> metadata(response);
  if (metadata->topic_cnt == 0 || metadata->topics->err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
    return 0;
  if (metadata->topics->err) return failure(name, metadata->topics->err);
  return metadata->topics->partition_cnt;
}

// In librdkafka 2.0, rd_kafka_query_watermark_offsets ignores its timeout while the broker is down.
result<std::int64_t> client::end_of(const std::string& name, int partition, int timeout_ms) const {
  const partition_list query(rd_kafka_topic_partition_list_new(1));
  auto& entry = *rd_kafka_topic_partition_list_add(query.get(), name.c_str(), partition);
  entry.offset = RD_KAFKA_OFFSET_END;
  const auto code = rd_kafka_offsets_for_times(handle_, query.get(), timeout_ms);
  if (!code && !entry.err) return entry.offset;
  return failure(fmt::format("partition {} of {}", partition, name), code ? code : entry.err);
}

error client::failure(std::string_view subject, rd_kafka_resp_err_t code) const {
  std::string text = fmt::format("{}: {}", subject, rd_kafka_err2str(code));
  const bool is_from_broker = code > 0;
  if (!is_from_broker && !connection_failure_.empty())
    text += fmt::format("; the last failed connection was {}", connection_failure_);
  return {errc::unavailable, text};
}

}  // namespace troupe::kafka
