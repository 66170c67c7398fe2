// `troupe serve` is `troupe node` with one more entry in `serving.services`, and without the modules for traffic.

#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/serving.hpp>

#include <algorithm>
#include <filesystem>
#include <set>

#include "messages/versions.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/modules/rollouts/rollouts_module.hpp"
#include "runtime/modules/serving/cli/deploy_command.hpp"

namespace troupe::cli {
namespace {

/// What the arguments add to the configuration, also after a reload.
struct served_arguments {
  std::map<std::string, std::string> fields = {};
  std::vector<service_setting> options = {};
};

// "models/My Model.py:Scorer" gives "My_Model".
std::string default_name_of(const std::string& target, bool is_code) {
  const std::filesystem::path file = is_code ? target.substr(0, target.rfind(':')) : target;
  std::string name = file.stem().string();
  const auto is_odd = [](unsigned char letter) {
    return std::isalnum(letter) == 0 && letter != '-';
  };
  std::ranges::replace_if(name, is_odd, '_');
  return name;
}

bool names_code(const std::string& target) {
  std::error_code unknown;
  return target.ends_with(".py") ||
         (target.find(':') != std::string::npos && !std::filesystem::exists(target, unknown));
}

void add_handler_fields(const invocation& call, const std::string& name,
                        std::map<std::string, std::string>& fields) {
  for (const char* field : {"typed", "decompress", "reload"}) {
    if (call.has(concat({"--", field}))) fields[concat({name, ".", field})] = "true";
  }
  for (const auto& [flag, field] :
       http_fields{{"--accept", ".accept"}, {"--header", ".headers"}, {"--path", ".paths"}}) {
    if (call.has(flag)) fields[name + field] = join(call.values(flag), ",");
  }
  for (const auto& [flag, field] : http_fields{
           {"--argument", ".argument."}, {"--env", ".env."}, {"--worker-env", ".worker_env."}}) {
    for (const std::string& text : call.values(flag)) {
      const std::size_t sign = text.find('=');
      if (sign == std::string::npos) call.reject(flag + " is written KEY=VALUE");
      fields[concat({name, field, text.substr(0, sign)})] = text.substr(sign + 1);
    }
  }
}

served_arguments served_arguments_of(const invocation& call) {
  const std::string target = call.value("target");
  const bool is_code = names_code(target);
  if (!is_code && call.has("--model")) call.reject("--model is for code, such as model.py:Scorer");
  const std::string name = call.value("--name", default_name_of(target, is_code));
  if (name.find('.') != std::string::npos) call.reject("--name has letters, digits, - and _");
  served_arguments out{{{concat({name, is_code ? ".code" : ".model"}), target}}};
  for (const auto& [flag, field] : http_fields{{"--model", "model"},
                                               {"--python", "python"},
                                               {"--version", "version"},
                                               {"--run-in", "run_in"},
                                               {"--warm-up", "warm_up"},
                                               {"--trees", "trees"},
                                               {"--concurrency", "concurrency"},
                                               {"--access", "access"}}) {
    if (call.has(flag)) out.fields[concat({name, ".", field})] = call.value(flag);
  }
  if (call.has("--shadow")) out.fields[name + ".shadow"] = "true";
  add_handler_fields(call, name, out.fields);
  for (const auto& [flag, key] : http_fields{{"--workers", "workers"},
                                             {"--max-workers", "max_workers"},
                                             {"--batch", "batch.max_size"},
                                             {"--deadline", "deadline"}}) {
    if (call.has(flag)) out.options.push_back({name, key, call.value(flag), flag});
  }
  if (call.has("--not-idempotent"))
    out.options.push_back({name, "idempotent", "false", "--not-idempotent"});
  return out;
}

// They would cost a server of models memory, threads and time at its start.
void leave_out_traffic(std::vector<module_definition>& modules) {
  std::set<std::string> left_out{"discovery", "detection", "kafka", "assessment", "learning"};
  const auto is_left_out = [&](const module_definition& module) {
    if (!module.declaration) return false;
    const auto is_gone = [&](const std::string& name) { return left_out.contains(name); };
    if (std::ranges::any_of(module.declaration->needs, is_gone))
      left_out.insert(module.declaration->name);
    return is_gone(module.declaration->name);
  };
  while (std::erase_if(modules, is_left_out) > 0) {
  }
}

// The warning of the version that answers, and the options that this start seems to lack.
std::string doubts_of_start(const node& running, const options& settings, const std::string& name,
                            const std::string& serving, const std::string& active) {
  const rollouts::node_report own =
      running.find_module<rollouts::rollouts_module>().versions().report();
  const auto service = own.services.find(name);
  if (service == own.services.end() || !service->second.versions.contains(serving)) return {};
  const auto& contents = service->second.versions.at(serving).contents;
  std::string text;
  if (!service->second.versions.contains(active) &&
      settings.of<rollout_settings>().code_folders.empty())
    text += concat({"  if ", active, " was deployed, start with its --versions FOLDER\n"});
  if (contents.contains("warning"))
    text += concat({"  warning for ", serving, ": ", contents.at("warning"), "\n"});
  return text;
}

// Says why another version answers than the store or the command line names.
std::string version_notes(const node& running, const options& settings, const std::string& name,
                          const std::string& serving) {
  const result<rollout_status> status = running.find_module<rollouts_handle>().status(name);
  if (!status || serving.empty()) return {};
  const auto& fields = settings.of<serving_settings>().services;
  const auto named = fields.find(name + ".version");
  const std::string first = named == fields.end() ? std::string(default_version) : named->second;
  std::string text = status->problem.empty() ? "" : concat({"  ", status->problem, "\n"});
  if (serving != first && status->active != first) {
    text += concat({"  the files of this start are version ", first, ", but ", status->active,
                    " is active; to serve them: troupe rollout activate ", name, " ", first, "\n"});
  }
  return text + doubts_of_start(running, settings, name, serving, status->active);
}

std::string list_served_models(const node& running, const options& settings, const console&) {
  const serving_handle& served = running.find_module<serving_handle>();
  std::string text;
  for (const served_model& model : served.models()) {
    const std::string active = served.status(model).active;
    text += concat({"it serves ", model.name, active.empty() ? "" : " ", active, " at ",
                    url_of(settings.http, running.http_port()), "/v1/services/", model.name, "\n"});
    text += version_notes(running, settings, model.name, active);
  }
  return text;
}

parameter_list serve_parameters() {
  return {
      argument("target", "CODE|FILE",
               "A class or function, as model.py:Scorer; or a file of LightGBM or XGBoost"),
      option("--name", "NAME", "Of the service; by default that of the file"),
      option("--workers", "N", "Processes of Python, or threads for trees").between(1, 10'000),
      option("--max-workers", "N", "Add workers under load, up to N").between(1, 10'000),
      option("--python", "PROGRAM", "By default python3 on the path"),
      option("--model", "FILE", "The data of the code, which gets its path as `model`"),
      option("--argument", "KEY=VALUE", "A further keyword for the code").repeated(),
      option("--env", "KEY=VALUE", "A variable in the environment of the workers").repeated(),
      option("--worker-env", "KEY=A,B", "The same with a value for each worker").repeated(),
      flag("--typed", "Check requests against the annotation of the handler"),
      option("--concurrency", "N", "A worker runs N calls of an `async def` at once")
          .between(1, 1024),
      option("--accept", "TYPE", "Take uploads such as image/* or multipart/form-data").repeated(),
      option("--header", "NAME", "The handler can read this header").repeated(),
      flag("--decompress", "Decode gzip and deflate also for bytes and uploaded files"),
      option("--path", "PATH", "A further route, as /predict or 'GET /users/{id}'").repeated(),
      option("--allow-origin", "URL,...", "Pages of these origins may call it")
          .setting("http.allowed_origins"),
      option("--batch", "N", "Give a worker up to N requests at once").between(1, 1024),
      option("--deadline", "TIME", "The longest time of a call; by default 10s"),
      option("--version", "VERSION", "Of what it serves; by default 1.0"),
      option("--versions", "FOLDER", "Further versions of the code, as FOLDER/NAME/VERSION/")
          .overriding([](const std::string& folder) {
            return name_list{
                concat({"rollouts.code_folders=[", nlohmann::json(folder).dump(), "]"})};
          }),
      option("--run-in", "FOLDER",
             "Where further versions get their folders; by default beside the store"),
      flag("--reload", "Replace the workers after each edit, for development"),
      option("--warm-up", "JSON", "A request that each new version must answer first"),
      flag("--not-idempotent", "A request has effects, so none is repeated once it has run"),
      flag("--shadow", "A second version may also run a request, since that changes nothing"),
      option("--trees", "", "All of them, or those up to the best iteration")
          .among({"all", "best"}),
      option("--access", "", "Who may call it; by default local, see `troupe help http`")
          .among({"anybody", "local", "viewer", "operator", "admin"}),
      option("--port", "N", "For HTTP; 0 is any free one").setting("http.port"),
      option("--cluster", "ADDRESS:PORT", "Listen here for other nodes").setting("cluster.listen"),
      option("--join", "HOST:PORT,...", "Join these nodes").setting("cluster.join")};
}

}  // namespace
}  // namespace troupe::cli

void troupe::serving_commands(cli::command_table& program) {
  using namespace cli;
  const auto added = std::make_shared<std::optional<served_arguments>>();
  const auto apply_arguments = [added](loaded_options& settings, const console&) {
    if (!*added) return;
    for (const auto& [key, value] : (*added)->fields)
      settings.values.of<serving_settings>().services[key] = value;
    std::ranges::copy((*added)->options, std::back_inserter(settings.values.services));
  };
  program.node_extensions.push_back({.adjust = apply_arguments, .greeting = list_served_models});
  command& serve = program.add(
      {.notes = "Runs like `troupe node`, until SIGTERM or SIGINT. `troupe help serving` has the "
                "rest.\n\nExit codes: 0 stopped by a signal, 1 gave up after too many failures, 2 "
                "usage, configuration,\nor a model that does not start.",
       .formats = {},
       .reads_settings = true},
      "serve", "Serve a model in Python, or a file of LightGBM or XGBoost",
      "  troupe serve model.py:Scorer --name scorer --workers 2\n"
      "  curl -H 'Content-Type: application/json' -d '{\"x\": [1, 2]}' "
      "localhost:8080/v1/services/scorer\n"
      "  troupe serve lightgbm.txt --name fraud",
      serve_parameters(), [added](invocation& call, console& io) {
        *added = served_arguments_of(call);
        leave_out_traffic(io.modules);
        return exit_code::done;
      });
  serve.run = [&program, added, read_arguments = std::move(serve.run)](command_call& call) {
    const error problem = read_arguments(call);
    return *added ? program.find("node")->declared.run(call) : problem;
  };
  add_deploy_command(program);
}
