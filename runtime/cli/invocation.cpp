#include "runtime/cli/invocation.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/tables/saved_text.hpp>

#include <csignal>
#include <iostream>

#include "runtime/cli/node_access.hpp"
#include "runtime/http/tokens.hpp"
#include "runtime/shared/program_identity.hpp"

namespace troupe::cli {
namespace {

std::string reason_in(const http::http_answer& answer) {
  const auto body = check_json_limits(answer.body)
                        ? nlohmann::json()
                        : nlohmann::json::parse(answer.body, nullptr, false);
  const nlohmann::json::json_pointer text("/error/what");
  if (body.is_object() && body.contains(text) && body[text].is_string()) return body[text];
  return concat({"the node answered status ", std::to_string(answer.status)});
}

bool is_json_or_its_lines(std::string_view text) {
  if (nlohmann::json::accept(text)) return true;
  bool is_valid = !text.empty();
  while (is_valid && !text.empty()) is_valid = nlohmann::json::accept(tables::take_line(text));
  return is_valid;
}

// What may name a file that the command needs. In STATE=FILE and KEY=FILE it follows the sign.
name_list possible_inputs(const listed_command& entry) {
  name_list paths;
  for (const command_parameter& each : joined({entry.declared.parameters, entry.common})) {
    if (is_named(each, "--output") || (each.type.empty() && entry.owner.empty())) continue;
    for (const std::string& text : entry.arguments.at(each.name))
      paths.insert(paths.end(), {text, text.substr(text.find('=') + 1)});
  }
  return paths;
}

// The files that a command uses without an argument. It reports a bad configuration itself.
name_list configured_files(const settings_request& request, const console& io) {
  const result<options> settings = load_node_settings(request, io);
  if (!settings) return {};
  const std::string& token = settings->http.token_file;
  options usual;
  make_server(usual, io);
  const auto folder = std::filesystem::path(usual.http.token_file).parent_path();
  return {settings->store.file, token, http::hashes_file_of(token), shared_store_file(folder),
          program_identity::of_this_process().store_file(folder)};
}

// The reader of a pipe may leave early, as `head` does. Any other loss of output is a failure.
bool has_lost_output(const console& io) {
  std::error_code unknown;
  const auto kind = std::filesystem::status("/dev/stdout", unknown);
  return &io.out == &std::cout && !io.out && (is_regular_file(kind) || is_character_file(kind));
}

std::filesystem::path place_of(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::weakly_canonical(std::filesystem::absolute(path, unknown), unknown);
}

class redirection {
 public:
  redirection(console& io, std::ostream& target)
      : io_(io),
        target_(target),
        usual_(io.out.rdbuf(target.rdbuf())),
        was_terminal_(std::exchange(io.out_is_terminal, false)) {}
  redirection(const redirection&) = delete;
  redirection& operator=(const redirection&) = delete;
  ~redirection() {
    target_.setstate(io_.out.rdstate());
    io_.out.rdbuf(usual_);
    io_.out_is_terminal = was_terminal_;
  }

 private:
  console& io_;
  std::ostream& target_;
  std::streambuf* usual_;
  bool was_terminal_;
};

}  // namespace

exit_code invocation::run() {
  if (!entry_.declared.polls_signals) {
    sigset_t termination;
    sigemptyset(&termination);
    sigaddset(&termination, SIGINT);
    sigaddset(&termination, SIGTERM);
    pthread_sigmask(SIG_UNBLOCK, &termination, nullptr);
  }
  try {
    const std::string target = has_common("--output") ? value("--output") : "";
    target.empty() || target == "-" ? run_declared() : run_into(target);
    if (status_ < exit_code::usage && !format().empty() && has_lost_output(io_))
      throw_if(write_error("the standard output", "the disk may be full"));
  } catch (const command_failure& unwritable) {
    warn(unwritable.what());
    return exit_code::usage;
  }
  return status_;
}

void invocation::run_into(const std::string& target) {
  name_list inputs = possible_inputs(entry_);
  std::ranges::copy(configured_files(requested_settings(), io_), std::back_inserter(inputs));
  // `output` knows the inputs that exist. The command may also be about to write this one.
  std::error_code unknown;
  if (!std::filesystem::exists(target, unknown) &&
      std::ranges::any_of(
          inputs, [&](const std::string& path) { return place_of(path) == place_of(target); }))
    reject(concat({"--output ", target, " is also an argument or a setting: name another file"}));
  const unsigned mode = entry_.declared.prints_secrets ? 0600 : 0666;
  const auto open = [&] { return value_or_throw(output::open(target, inputs, io_, mode)); };
  const auto stream_of = [&](output& file) -> std::ostream& {
    return file.stream_for(entry_.declared.name, format() == "text" ? ".txt" : '.' + format());
  };
  std::optional<output> file = open();  // before the command changes anything
  // A signal that ends the process at once would leave the temporary file behind.
  if (!entry_.declared.polls_signals && !std::filesystem::is_other(target, unknown)) file.reset();
  const auto written = std::filesystem::last_write_time(target, unknown);
  std::ostringstream held;
  {
    const redirection into_file(io_, file ? stream_of(*file) : held);
    run_declared();
  }
  if (has_failed_ || (status_ >= exit_code::usage && status_ <= exit_code::too_late)) return;
  if (std::filesystem::is_regular_file(target, unknown) &&
      std::filesystem::last_write_time(target, unknown) != written)
    throw_if(write_error(target, "the command, or another one, has just written it; it stays"));
  if (!file) stream_of(file.emplace(open())) << held.view();
  throw_if(file->close(true));
}

void invocation::run_declared() {
  error problem;
  try {
    if (!entry_.owner.empty() && entry_.declared.reads_settings) static_cast<void>(settings());
    problem = entry_.declared.run(*this);
  } catch (const command_failure& failure) {
    problem = {failure.code, failure.what()};
  } catch (const std::exception& failure) {
    problem = {errc::crashed, failure.what()};
  }
  progress_.clear();
  has_failed_ = static_cast<bool>(problem);
  if (!facts_.is_null() && as_json()) io_.out << json_line(facts_);
  if (!entry_.owner.empty() && format() == "json") pass_on_json();
  io_.out.flush();
  if (!problem) return;
  warn(problem.text);
  status_ = problem.code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
}

// The command of a module may know nothing of --json.
void invocation::pass_on_json() {
  const std::string text = held_text_.str();
  const bool is_result = !has_shown_ && is_json_or_its_lines(text);
  (is_result ? io_.out : io_.err) << text << (text.empty() || text.ends_with('\n') ? "" : "\n");
  if (is_result || has_shown_ || has_failed_) return;
  warn("the command has run, but has no result in JSON; leave out --json");
  if (status_ == exit_code::done) status_ = exit_code::some_rejected;
}

void invocation::execute(const command_action& action) try {
  status_ = value_or_throw(action(*this, io_));
} catch (const command_failure& failure) {
  warn(failure.what());
  const exit_code usual =
      failure.code == errc::cancelled ? exit_code::too_late : exit_code::bad_input;
  status_ = failure.status.value_or(
      failure_status_.value_or(failure.code == errc::bad_config ? exit_code::usage : usual));
} catch (const nlohmann::json::exception& failure) {
  if (!entry_.declared.asks_node) throw;
  warn(concat({node_url(), " is no node of Troupe with this module: ", failure.what()}));
  status_ = exit_code::bad_input;
} catch (const std::exception& failure) {
  warn(failure.what());
  status_ = failure_status_.value_or(exit_code::bad_input);
}

const command_parameter* invocation::find(const std::string& name) const {
  for (const parameter_list* list : {&entry_.declared.parameters, &entry_.common}) {
    for (const command_parameter& each : *list)
      if (is_named(each, name)) return &each;
  }
  return nullptr;
}

bool invocation::has_common(const std::string& name) const {
  return std::ranges::any_of(entry_.common, [&](const command_parameter& each) {
    return is_named(each, name) && has(each.name);
  });
}

const std::vector<std::string>& invocation::values(const std::string& name) const {
  if (!declares(name)) throw std::out_of_range("the command has no parameter " + name);
  return entry_.arguments.at(find(name)->name);
}

std::string invocation::default_value(const std::string& name) const {
  return declares(name) ? find(name)->default_value : "";
}

std::string invocation::format() const {
  const name_list& formats = entry_.declared.formats;
  if (!has_common("--json") && !has_common("--format")) return formats.empty() ? "" : formats[0];
  const std::string chosen = has_common("--json") ? "json" : value("--format");
  return std::ranges::count(formats, chosen) > 0 ? chosen : "jsonl";
}

void invocation::reject(std::string_view reason) const {
  throw command_failure(
      {errc::bad_config, concat({reason, " (", io_.program_name, " ", entry_.declared.name,
                                 " --help shows what is allowed)"})},
      exit_code::usage);
}

std::optional<std::string> invocation::poll_signal() const { return io_.poll_signal(); }

settings_request invocation::requested_settings() const {
  const auto is_set = [&](const char* name) {
    return entry_.owner.empty() ? declares(name) : has_common(name);
  };
  const auto common_value = [&](const char* name) { return is_set(name) ? value(name) : ""; };
  settings_request request{common_value("--config-dir"), common_value("--environment"),
                           common_value("--config"),
                           is_set("--set") ? values("--set") : name_list(), name_list()};
  for (const command_parameter& each : entry_.declared.parameters) {
    if (each.overrides && has(each.name))
      std::ranges::copy(each.overrides(value(each.name)), std::back_inserter(request.shortcuts));
  }
  return request;
}

loaded_options invocation::load_settings() const {
  return value_or_throw(cli::load_settings(requested_settings(), io_), exit_code::usage);
}

const options& invocation::settings() const {
  if (!settings_) settings_ = load_settings().values;
  return *settings_;
}

std::string invocation::node_url(const std::string& position) const {
  if (!position.empty() && has(position)) return value(position);
  std::string url = entry_.declared.asks_node ? value("--node") : "";
  const auto named = io_.environment.find("TROUPE_NODE");
  const bool has_option = entry_.declared.asks_node && has("--node");
  if (!has_option && named != io_.environment.end() && !named->second.empty()) url = named->second;
  if (url.empty() && !(entry_.owner.empty() && has("--node")))
    return entry_.owner.empty() ? usual_node_url : local_url(settings().http);
  return url.substr(0, url.find_last_not_of('/') + 1);
}

result<std::string> invocation::token(const std::string& position) const {
  if (token_) return *token_;
  std::string file = entry_.declared.asks_node ? value("--token-file") : "";
  if (file.empty() && !entry_.owner.empty() && !has_common("--node"))
    file = settings().http.token_file;
  token_ = token_for(node_url(position), file, io_);
  if (!*token_) token_->error().code = errc::bad_config;
  return *token_;
}

http_fields invocation::query(const name_list& except) const {
  http_fields fields;
  for (const command_parameter& each : entry_.declared.parameters) {
    if (each.name == "--node" || std::ranges::count(except, each.name) > 0) continue;
    std::string key = each.name.substr(each.name.find_first_not_of('-'));
    std::ranges::replace(key, '-', '_');
    for (const std::string& text : values(each.name)) fields.emplace_back(key, text);
  }
  return fields;
}

result<std::string> invocation::get(const std::string& path, const http_fields& parameters) const {
  result<std::string> bearer = token();
  if (!bearer) return bearer;
  return http::http_get(concat({node_url(), path, query_of(parameters)}), *bearer);
}

result<std::string> invocation::post(const std::string& path, const http_fields& parameters) const {
  result<std::string> bearer = token();
  if (!bearer) return bearer;
  return http::http_post(concat({node_url(), path, query_of(parameters)}), *bearer);
}

result<std::string> invocation::send(const char* method, const std::string& path,
                                     const http_fields& parameters, std::string_view body) const {
  result<std::string> bearer = token();
  if (!bearer) return bearer;
  auto answer =
      http::http_send(method, concat({node_url(), path, query_of(parameters)}), *bearer, body,
                      {.timeout = std::chrono::seconds(65), .max_bytes = 513U << 20U});
  if (!answer) return answer.error();
  if (answer->status != 200) return error{errc::bad_input, reason_in(*answer)};
  return std::move(answer->body);
}

nlohmann::json invocation::ask(const char* method, const std::string& path,
                               const http_fields& parameters, std::string_view body) const {
  const std::string response = value_or_throw(send(method, path, parameters, body));
  throw_if(check_json_limits(response, report_limits));
  return nlohmann::json::parse(response);
}

std::ostream& invocation::out() const {
  progress_.clear();
  return !entry_.owner.empty() && format() == "json" ? held_text_ : io_.out;
}

void invocation::show(const std::string& json, const std::string& text) {
  if (!as_json()) return static_cast<void>(out() << text);
  if (!nlohmann::json::accept(json)) throw std::invalid_argument("its result is no valid JSON");
  progress_.clear();
  io_.out << trimmed(json) << '\n';
  has_shown_ = true;
}

exit_code invocation::present(const nlohmann::json& response, const json_printer& print) {
  out() << (as_json() ? json_line(response) : "");
  if (!as_json()) print(response, io_);
  return exit_code::done;
}

std::ostream& invocation::text() { return as_json() ? held_text_ : out(); }

void invocation::warn(std::string_view text) {
  progress_.clear();
  print_error(io_, text);
}

void invocation::progress(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  progress_.show(activity, done, total);
}

command_action showing(const char* method, const std::string& path, const json_printer& print) {
  return [=](invocation& call, console&) {
    return call.present(call.ask(method, path, call.query()), print);
  };
}

}  // namespace troupe::cli
