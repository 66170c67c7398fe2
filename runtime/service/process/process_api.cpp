// The functions of the public interface (runtime/include/troupe/process.hpp).

#include <troupe/process.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/isolation/border_codec.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/service/process/process_relay.hpp"

namespace troupe {
namespace {

/// Waits for the first word of a process. Throws isolation::protocol_error with the reason if none comes.
class hello_probe {
 public:
  hello_probe(const process_command& command, const std::string& service_name)
      : process_(
            isolation::held_executable(command),
            {{detail::worker_order::service_variable, service_name},
             {detail::worker_order::module_variable, detail::module_of_service(service_name)}}) {
    send(0, isolation::start_message{.service = service_name,
                                     .max_message_bytes = max_bytes,
                                     .default_deadline = std::chrono::seconds(1)});
  }

  process_hello wait_until(time_point end) {
    while (std::chrono::steady_clock::now() < end) {
      const std::optional<std::string> reason = process_.end_reason();
      isolation::wait_for_input(process_.socket(), std::chrono::milliseconds(5));
      static_cast<void>(output_.add(isolation::read_some(process_.output()).value_or(""), {}));
      const std::optional<std::string_view> bytes = isolation::read_some(process_.socket());
      reader_.append(bytes.value_or(""));
      if (auto hello = read_frames()) return *std::move(hello);
      if (reason) throw isolation::protocol_error(*reason);
      if (!bytes) isolation::wait_for_input(process_.end_notice(), std::chrono::milliseconds(5));
    }
    throw isolation::protocol_error("sent no hello in time");
  }
  [[nodiscard]] std::string last_output() const { return detail::reported_text(output_.tail()); }

 private:
  static constexpr std::uint32_t max_bytes = service_isolation().max_message_bytes;

  std::optional<process_hello> read_frames() {
    using isolation::frame_kind;
    while (const std::optional<isolation::frame> arrived = reader_.next()) {
      if (arrived->kind == frame_kind::hello) return read_body<isolation::hello_message>(*arrived);
      if (arrived->kind == frame_kind::crash) {
        throw isolation::protocol_error("failed: " +
                                        as_private(detail::reported_text(
                                            read_body<isolation::crash_message>(*arrived).reason)));
      }
      if (arrived->kind == frame_kind::call)
        send(arrived->id, isolation::error_message{{errc::unavailable, "a probe has no services"}});
    }
    return std::nullopt;
  }
  void send(std::uint64_t id, const auto& message) {
    std::string bytes;
    isolation::append_frame(bytes, id, message);
    if (process_.write(bytes) != bytes.size()) throw isolation::protocol_error("does not read");
  }

  isolation::child_process process_;
  isolation::frame_reader reader_{max_bytes};
  isolation::output_lines output_;
};

}  // namespace

result<process_hello> probe_process(const process_command& command, const std::string& service_name,
                                    time_limit max_time) {
  std::optional<hello_probe> probe;
  try {
    return probe.emplace(command, service_name)
        .wait_until(detail::deadline_after(std::chrono::steady_clock::now(), max_time));
  } catch (const isolation::protocol_error& failure) {
    const std::string output = probe ? probe->last_output() : std::string();
    return error{errc::bad_input,
                 concat({"the process of ", command.executable, " ", failure.what(),
                         output.empty() ? "" : "; its last output: " + as_private(output)})};
  } catch (const std::exception& failure) {
    return error{errc::bad_input, failure.what()};
  }
}

std::size_t inject_process_fault(const group& services,
                                 const std::function<bool(std::string_view path)>& matches,
                                 process_fault fault) {
  return services.implementation()->environment().processes->inject(matches, fault);
}

detail::service_definition detail::define_process(const std::string& name, service_codecs codecs,
                                                  const process_command& command,
                                                  const service_options& options) {
  // The variables of an executable would override those of a worker.
  process_command bare = command;
  bare.environment.clear();
  service_definition out{
      .name = name,
      .options = options,
      .make_worker = {},
      .work_id = [](const any_value&) { return std::uint64_t{0}; },
      .codecs = std::move(codecs),
      .takes_batches = true,  // The hello has the last word.
      .command = std::make_shared<const held_command>(held_command{
          .executable = std::make_shared<const isolation::held_executable>(std::move(bare)),
          .variables = command.environment,
          .worker_environments = command.worker_environments,
          .on_hello = command.on_hello})};
  out.options.isolated = true;
  return out;
}

std::shared_ptr<detail::service_client> detail::add_definition(const group& parent,
                                                               service_definition definition) {
  return parent.implementation()->add_service(std::move(definition));
}

void detail::add_version_definition(const group& parent, service_definition definition) {
  parent.implementation()->add_version(std::move(definition));
}

process_hello detail::hello_of(const service_codecs& codecs) {
  const auto [request, response] = isolation::border_codecs(codecs);
  const schema_function writer = schema_writer();
  return {.protocol_version = isolation::protocol_version,
          .request_type = request.message_name,
          .response_type = response.message_name,
          .schema = writer != nullptr ? writer(request.message_name, response.message_name)
                                      : std::string()};
}

std::atomic<detail::schema_function>& detail::schema_writer() noexcept {
  static std::atomic<schema_function> writer = nullptr;
  return writer;
}

bool detail::is_worker_process() noexcept { return order_of_this_process().has_value(); }

}  // namespace troupe
