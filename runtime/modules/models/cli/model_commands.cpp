#include <troupe/support/clean_text.hpp>
#include <troupe/support/output_file.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <ostream>

#include "actors/models/manifest.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/modules/models/cli/local_files.hpp"
#include "runtime/modules/rollouts/cli/rollout_commands.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

std::string string_at(const json& object, const char* name) {
  return clean_text(object.at(name).get<std::string>());
}

void add_version_rows(table& rows, const json& version) {
  const std::string problem = string_at(version, "problem");
  std::vector<cell> row{{string_at(version, "name")},
                        {string_at(version, "version"), problem.empty() ? ink::plain : ink::bad},
                        {string_at(version, "role")}};
  for (const json& file : version.at("files")) {
    const std::string key = string_at(file, "key");
    row.resize(3);
    row.insert(row.end(), {{file.at("bytes").dump()},
                           {string_at(file, "sha256").substr(0, 12)},
                           {key.empty() ? "nobody" : key, key.empty() ? ink::doubtful : ink::plain},
                           {string_at(file, "name")}});
    rows.add(std::exchange(row, {}));
  }
  if (!row.empty()) rows.add(row);
  if (!version.at("metadata").empty()) rows.note(version["metadata"].dump(-1, ' ', true), 1);
}

void print_registry(const json& registry, console& io) {
  table rows({{"model"},
              {"version"},
              {"role"},
              {"bytes", true},
              {"SHA-256"},
              {"signed by"},
              {"file", false, true}});
  std::string problems;
  for (const json& version : registry.at("versions")) {
    add_version_rows(rows, version);
    if (string_at(version, "problem").empty()) continue;
    problems += concat({string_at(version, "name"), " ", string_at(version, "version"),
                        " cannot be loaded: ", string_at(version, "problem"), "\n"});
  }
  io.out << (registry["versions"].empty() ? "The registry has no version.\n"
                                          : rows.text(style_for(io, "auto"), 0))
         << problems;
  for (const json& key : registry.at("keys"))
    io.out << (key.at("revoked") ? "revoked key: " : "trusted key: ") << string_at(key, "id")
           << '\n';
  for (const auto& lowest : registry.at("lowest_versions").items())
    io.out << clean_text(concat(
                  {"lowest version of ", lowest.key(), ": ", lowest.value().get<std::string>()}))
           << '\n';
}

result<exit_code> verify(remote_command& command, console& io) {
  const result<json> registry = command.call("GET", "/v1/models/verify", command.values());
  result<exit_code> shown = command.show(registry, print_registry);
  if (!shown) return shown;
  const json& versions = registry->at("versions");
  const auto is_intact = [](const json& version) { return string_at(version, "problem").empty(); };
  if (!std::all_of(versions.begin(), versions.end(), is_intact)) return exit_code::some_rejected;
  if (!command.as_json() && !versions.empty()) io.out << "All hashes and signatures are right.\n";
  return exit_code::done;
}

result<exit_code> trust(remote_command& command, console& /*io*/) {
  const std::string key = command.value("key");
  const auto text =
      models::public_key::parse(key) ? key : read_whole_file(key, models::max_signature_bytes);
  // A secret key that was named by mistake is not sent.
  const auto parsed = text ? models::public_key::parse(*text) : text.error();
  if (!parsed) return parsed.error();
  return command.show(command.call("POST", "/v1/models/trust",
                                   {{"key", parsed->line()}, {"reason", command.value("reason")}}),
                      print_registry);
}

// The node has verified the signatures, and `unpack` checks the hashes again.
result<model_version> download(remote_command& command, const std::string& version) {
  const auto package = command.send("GET", "/v1/models/files",
                                    {{"name", command.value("name")}, {"version", version}});
  auto model = package ? models::unpack(*package) : package.error();
  if (model) model->version = version;
  return model;
}

result<exit_code> export_files(remote_command& command, console& io) {
  const result<model_version> model = download(command, command.value("version"));
  if (!model) return model.error();
  const std::filesystem::path folder = command.value("folder");
  std::error_code failure;
  std::filesystem::create_directories(folder, failure);
  if (failure) return write_error(folder, failure.message());
  for (const model_file& file : model->files) {
    error problem = write_whole_file(folder / file.name, file.bytes);
    if (!problem && !file.signature.empty())
      problem = write_whole_file(folder / (file.name + ".minisig"), file.signature);
    if (problem) return problem;
    io.out << clean_text((folder / file.name).string())
           << (file.signature.empty() ? "\n" : " and its .minisig\n");
  }
  return exit_code::done;
}

result<exit_code> evaluate(const command_table& commands, remote_command& command, console& io) {
  const auto evaluator = commands.model_evaluators.find(command.value("name"));
  if (evaluator == commands.model_evaluators.end()) {
    const auto name_of = [](const auto& entry) { return entry.first; };
    return error{errc::bad_config, concat({"this program can evaluate only these models: ",
                                           join(commands.model_evaluators, ", ", name_of)})};
  }
  const result<json> overview =
      command.call("GET", "/v1/rollouts", {{"service", command.value("name")}});
  if (!overview) return overview.error();
  const result<model_version> candidate = download(command, command.value("version"));
  if (!candidate) return candidate.error();
  result<model_version> active = download(command, overview->at("services").at(0).at("active"));
  if (!active) active = download(command, "configured");  // It serves in place of a revoked one.
  if (!active) return active.error();
  return evaluator->second(
      {*candidate, *active, command.value("folder"), command.value("picture"), command.as_json()},
      io);
}

void add_model_arguments(CLI::App& command, model_arguments& arguments) {
  command.add_option("name", arguments.name, "the model, such as classifier or grammar")
      ->required();
  command
      .add_option("file", arguments.files,
                  "its file; a classifier may have a second one with own names")
      ->required();
  command.add_option("--version", arguments.version, "such as 2.0")->required();
  command
      .add_option("--key", arguments.key_file,
                  "sign with this secret key; else FILE.minisig is used if it exists")
      ->type_name("FILE");
  command
      .add_option("--password-file", arguments.password_file,
                  "for a key that minisign has encrypted")
      ->type_name("FILE");
}

void add_local_command(CLI::App& command, chosen_command& chosen,
                       const std::function<error(console&)>& run) {
  command.callback([&chosen, run] {
    chosen = [run](console& io) {
      const error problem = run(io);
      if (!problem) return exit_code::done;
      print_error(io, problem.text);
      return problem.code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
    };
  });
}

void add_signing_commands(CLI::App& parent, chosen_command& chosen) {
  const auto stem = std::make_shared<std::string>("models");
  CLI::App& keygen = *parent.add_subcommand("keygen", "Make a pair of keys, NAME.key and NAME.pub");
  keygen.add_option("name", *stem, "the path without an ending")->capture_default_str();
  keygen.footer(
      "Example:\n  troupe models keygen release\n  troupe models trust release.pub\n\n"
      "The secret key has no password; `minisign -C -s release.key` gives it one.");
  add_local_command(keygen, chosen, [stem](console& io) {
    const auto key = write_new_key(*stem);
    if (!key) return key.error();
    const std::string path = clean_text(*stem);
    io.out << path << ".key signs models; keep it away from the nodes.\n"
           << path << ".pub has the key " << models::key_id_of(key->number) << ": " << key->line()
           << "\nNodes accept it after: " << io.program_name << " models trust " << path
           << ".pub\n";
    return error{};
  });
  const auto arguments = std::make_shared<model_arguments>();
  CLI::App& sign =
      *parent.add_subcommand("sign", "Write FILE.minisig for each file, without a node");
  add_model_arguments(sign, *arguments);
  sign.get_option("--key")->required()->description("the secret key");
  sign.footer(
      "Example:\n  troupe models sign classifier new.model --version 2.0 --key release.key\n"
      "  minisign -V -m new.model -p release.pub");
  add_local_command(sign, chosen, [arguments](console& io) {
    const auto model = read_model(*arguments);
    if (!model) return model.error();
    for (std::size_t index = 0; index < model->files.size(); ++index) {
      const std::string path = arguments->files[index] + ".minisig";
      if (auto problem = write_whole_file(path, model->files[index].signature)) return problem;
      io.out << clean_text(path) << '\n';
    }
    return error{};
  });
}

void add_upload_command(CLI::App& parent, chosen_command& chosen) {
  const auto arguments = std::make_shared<model_arguments>();
  const auto upload = [arguments](remote_command& command, console&) -> result<exit_code> {
    const auto model = read_model(*arguments);
    const auto package = model ? models::pack(*model) : model.error();
    if (!package) return package.error();
    if (const auto described = models::manifest::of(*model); !described) return described.error();
    return command.show(command.call("POST", "/v1/models/add", command.values(), *package),
                        print_registry);
  };
  CLI::App& add = remote_command::add(
                      parent, chosen, "add", "Verify a version and put it into the registry",
                      "  troupe models add classifier new.model --version 2.0 --key release.key\n"
                      "  troupe models add classifier new.model names.model --version 2.1",
                      upload)
                      .with_reason()
                      .app();
  add_model_arguments(add, *arguments);
  add.add_option("--meta", arguments->metadata,
                 "is kept with it; quality=NUMBER offers it to calls for the best")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
}

remote_command& for_version(remote_command& command) {
  command.parameter("name", "the model, such as classifier or grammar").required();
  command.parameter("version", "its version").required();
  return command;
}

remote_command::action posting(const char* path) {
  return [path](remote_command& call, console&) {
    return call.show(call.call("POST", path, call.values()), print_registry);
  };
}

result<exit_code> activate(remote_command& command, console& io) {
  return order_rollout(command, "activate",
                       {{"service", command.value("name")},
                        {"version", command.value("version")},
                        {"reason", command.value("reason")}},
                       io);
}

}  // namespace
}  // namespace troupe::cli

void troupe::models_commands(cli::command_table& program) {
  using namespace cli;
  CLI::App& parent = *program.program.add_subcommand("models", "The registry of signed models");
  parent.require_subcommand(1);
  parent.footer(
      "Example:\n  troupe models keygen\n  troupe models trust models.pub\n"
      "  troupe models add classifier new.model --version 2.0 --key models.key\n\n"
      "`troupe help models` is the guide.");
  const auto add = [&](const char* name, const char* description, const char* examples,
                       remote_command::action run) -> remote_command& {
    return remote_command::add(parent, program.chosen, name, description, examples, std::move(run));
  };
  add_signing_commands(parent, program.chosen);
  add("trust", "Accept the signatures of a key", "  troupe models trust release.pub", trust)
      .with_reason()
      .parameter("key", "a .pub file, or the key itself")
      .required();
  add_upload_command(parent, program.chosen);
  add("list", "Show the versions and the keys", "  troupe models list",
      [](remote_command& call, console&) {
        return call.show(call.call("GET", "/v1/models", {}), print_registry);
      });
  remote_command& check =
      add("verify", "Check the hashes and signatures of the stored files",
          "  troupe models verify\n  troupe models verify classifier 2.0", verify);
  check.parameter("name", "only this model");
  check.parameter("version", "only this version");
  remote_command& judge =
      for_version(add("evaluate", "Compare a version with the active one on labelled captures",
                      "  troupe models evaluate classifier 2.0 labelled/ --picture confusion.svg",
                      std::bind_front(evaluate, std::cref(program))));
  judge.parameter("folder", "as for `train`, or for a classifier FOLDER/LABEL/CAPTURE").required();
  judge.parameter("--picture", "draw the confusion matrices into this SVG file").type_name("FILE");
  for_version(
      add("activate", "Make a version the active one, without a trial",
          "  troupe models activate classifier 2.0\n  troupe models activate classifier configured",
          activate))
      .with_reason();
  for_version(add("export", "Write the files of a version and their signatures",
                  "  troupe models export classifier 2.0 copy/", export_files))
      .parameter("folder", "is made if it does not exist")
      .required();
  for_version(add("remove", "Remove the files of a version",
                  "  troupe models remove classifier 1.9", posting("/v1/models/remove")))
      .with_reason();
  for_version(add("lowest", "Forbid all lower versions of a model",
                  "  troupe models lowest classifier 2.0", posting("/v1/models/lowest")))
      .with_reason();
  add("revoke", "Revoke a key for good, and unload what it has signed",
      "  troupe models revoke 3F1C0A9B7D52E864 --reason 'the laptop was stolen'",
      posting("/v1/models/revoke"))
      .with_reason()
      .parameter("id", "as `list` shows it")
      .required();
}
