
#include <algorithm>

#include "actors/modules/models/manifest.hpp"
#include "runtime/modules/models/cli/large_upload.hpp"
#include "runtime/modules/models/cli/local_files.hpp"
#include "runtime/modules/rollouts/cli/rollout_commands.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

void add_version_rows(table& rows, const json& version) {
  const std::string problem = text_at(version, "problem");
  std::vector<cell> row{{text_at(version, "name")},
                        {text_at(version, "version"), problem.empty() ? ink::plain : ink::bad},
                        {text_at(version, "role")}};
  for (const json& file : version.at("files")) {
    const std::string key = text_at(file, "key");
    row.resize(3);
    row.insert(row.end(), {{file.at("bytes").dump()},
                           {text_at(file, "sha256").substr(0, 12)},
                           {key.empty() ? "nobody" : key, key.empty() ? ink::doubtful : ink::plain},
                           {text_at(file, "name")}});
    rows.add(std::exchange(row, {}));
  }
  if (!row.empty()) rows.add(row);
  if (version.contains("folder"))
    rows.note("it lists the files in models.folder, under " + text_at(version, "folder"), 1);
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
    if (text_at(version, "problem").empty()) continue;
    problems += concat({text_at(version, "name"), " ", text_at(version, "version"),
                        " cannot be loaded: ", text_at(version, "problem"), "\n"});
  }
  print_table(io, rows, "The registry has no version.");
  io.out << problems;
  for (const json& key : registry.at("keys"))
    io.out << (key.at("revoked") ? "revoked key: " : "trusted key: ") << text_at(key, "id") << '\n';
  for (const auto& lowest : registry.at("lowest_versions").items())
    io.out << clean_text(concat(
                  {"lowest version of ", lowest.key(), ": ", lowest.value().get<std::string>()}))
           << '\n';
}

exit_code verify(invocation& call, console& /*io*/) {
  const json registry = ask_patiently(call, "GET", "/v1/models/verify", call.query());
  call.present(registry, print_registry);
  const json& versions = registry.at("versions");
  const auto is_intact = [](const json& version) { return text_at(version, "problem").empty(); };
  if (!std::all_of(versions.begin(), versions.end(), is_intact)) return exit_code::some_rejected;
  if (!versions.empty()) call.text() << "All hashes and signatures are right.\n";
  return exit_code::done;
}

exit_code trust(invocation& call, console& /*io*/) {
  std::string key = call.value("key");
  if (!models::public_key::parse(key))
    key = value_or_throw(read_whole_file(key, models::max_signature_bytes));
  // A secret key that was named by mistake is not sent.
  const std::string line = value_or_throw(models::public_key::parse(key)).line();
  return call.present(
      call.ask("POST", "/v1/models/trust", {{"key", line}, {"reason", call.value("--reason")}}),
      print_registry);
}

// The node has verified the signatures, and `unpack` checks the hashes again.
result<model_version> download(const invocation& call, const std::string& version) {
  const auto package = call.send("GET", "/v1/models/files",
                                 {{"name", call.value("name")}, {"version", version}}, {});
  auto model = package ? models::unpack(*package) : package.error();
  if (model) model->version = version;
  return model;
}

exit_code export_files(invocation& call, console& /*io*/) {
  const model_version model = value_or_throw(download(call, call.value("version")));
  const std::filesystem::path folder = call.value("folder");
  std::error_code failure;
  std::filesystem::create_directories(folder, failure);
  if (failure) throw_if(write_error(folder, failure.message()));
  for (const model_file& file : model.files) {
    const std::string path = folder / file.name;
    throw_if(write_whole_file(path, file.bytes));
    if (!file.signature.empty()) throw_if(write_whole_file(path + ".minisig", file.signature));
    call.text() << clean_text(path) << (file.signature.empty() ? "\n" : " and its .minisig\n");
    call.facts()["files"].push_back({{"file", path}, {"signed", !file.signature.empty()}});
  }
  if (file_sets::is_listing(model.files)) {
    call.warn("this is only the listing; copy the files from the node's models.folder, under " +
              models::sha256_of(model.files.front().bytes));
  }
  return exit_code::done;
}

result<exit_code> evaluate(const command_table& program, invocation& call, console& io) {
  const auto evaluator = program.model_evaluators.find(call.value("name"));
  if (evaluator == program.model_evaluators.end()) {
    const auto name_of = [](const auto& entry) { return entry.first; };
    return error{errc::bad_config, concat({"this program can evaluate only these models: ",
                                           join(program.model_evaluators, ", ", name_of)})};
  }
  const json overview = call.ask("GET", "/v1/rollouts", {{"service", call.value("name")}});
  const model_version candidate = value_or_throw(download(call, call.value("version")));
  result<model_version> active = download(call, overview.at("services").at(0).at("active"));
  if (!active) active = download(call, "configured");  // It serves in place of a revoked one.
  if (!active) return active.error();
  return evaluator->second(
      {candidate, *active, call.value("folder"), call.value("--picture"), call.as_json()}, io);
}

parameter_list model_parameters(const parameter& key) {
  return {argument("name", "", "the model, such as classifier or grammar"),
          argument("file", "FILE",
                   "its file or folder; a classifier may have a second file with own names")
              .repeated(1),
          option("--version", "", "such as 2.0").required(), key,
          option("--password-file", "FILE", "for a key that minisign has encrypted")};
}

exit_code make_keys(invocation& call, console& io) {
  const models::public_key key = write_new_key(call.value("name"));
  const std::string path = clean_text(call.value("name"));
  call.text() << path << ".key signs models; keep it away from the nodes.\n"
              << path << ".pub has the key " << models::key_id_of(key.number) << ": " << key.line()
              << "\nNodes accept it after: " << io.program_name << " models trust " << path
              << ".pub\n";
  call.facts() = {{"id", models::key_id_of(key.number)},
                  {"key", key.line()},
                  {"secret_file", path + ".key"},
                  {"public_file", path + ".pub"}};
  return exit_code::done;
}

exit_code sign_files(invocation& call, console& /*io*/) {
  const model_version model = read_model(call, files_in_named_folder(call));
  for (std::size_t index = 0; index < model.files.size(); ++index) {
    const std::string path = signature_path_of(call.values("file")[index]);
    throw_if(write_whole_file(path, model.files[index].signature));
    call.text() << clean_text(path) << '\n';
    call.facts()["signatures"].push_back(path);
  }
  return exit_code::done;
}

exit_code upload(invocation& call, console& io) {
  const file_sets::file_paths large = find_large_files(call);
  const model_version model = read_model(call, large);
  const std::string package = value_or_throw(models::pack(model));
  static_cast<void>(value_or_throw(models::manifest::of(model)));
  const http_fields query =
      call.query({"name", "file", "--version", "--key", "--password-file", "--meta"});
  if (!large.empty()) upload_large_files(call, model, large, io);
  const json registry = ask_patiently(call, "POST", "/v1/models/add", query, package);
  if (registry.contains("warning")) call.warn(text_at(registry, "warning"));
  return call.present(registry, print_registry);
}

exit_code activate(invocation& call, console& io) {
  return order_rollout(call, "activate",
                       {{"service", call.value("name")},
                        {"version", call.value("version")},
                        {"reason", call.value("--reason")}},
                       io);
}

}  // namespace
}  // namespace troupe::cli

void troupe::models_commands(cli::command_table& program) {
  using namespace cli;
  const command_adder add =
      program.family("models", "The registry of signed models",
                     "  troupe models keygen\n  troupe models trust models.pub\n"
                     "  troupe models add classifier new.model --version 2.0 --key models.key",
                     "`troupe help models` is the guide.", remote_traits());
  program.add(
      {.notes = "The secret key has no password; `minisign -C -s release.key` gives it one."},
      "models keygen", "Make a pair of keys, NAME.key and NAME.pub",
      "  troupe models keygen release\n  troupe models trust release.pub",
      {option("name", "", "the path without an ending").or_else("models")}, make_keys);
  program.add({}, "models sign", "Write FILE.minisig for each file, without a node",
              "  troupe models sign classifier new.model --version 2.0 --key release.key\n  "
              "minisign -V -m new.model -p release.pub",
              model_parameters(option("--key", "FILE", "the secret key").required()), sign_files);
  const parameter name = argument("name", "", "the model, such as classifier or grammar");
  const parameter version = argument("version", "", "its version");
  const parameter reason = reason_option();
  add("trust", "Accept the signatures of a key; new versions then need one",
      "  troupe models trust release.pub",
      {argument("key", "FILE|KEY", "a .pub file, or the key itself"), reason}, trust);
  add("add", "Verify a version and put it into the registry",
      "  troupe models add classifier new.model --version 2.0 --key release.key\n"
      "  troupe models add classifier new.model names.model --version 2.1",
      joined({model_parameters(
                  option("--key", "FILE",
                         "sign with this secret key; else FILE.minisig is used if it exists")),
              {option("--meta", "KEY=VALUE",
                      "is kept with it; quality=NUMBER offers it to calls for the best")
                   .repeated(),
               reason}}),
      upload);
  add("list", "Show the versions and the keys", "  troupe models list", {},
      showing("GET", "/v1/models", print_registry));
  add("verify", "Check the hashes and signatures of the stored files",
      "  troupe models verify\n  troupe models verify classifier 2.0",
      {option("name", "", "only this model"), option("version", "", "only this version")}, verify);
  add("evaluate", "Compare a version with the active one on labelled captures",
      "  troupe models evaluate classifier 2.0 labelled/ --picture confusion.svg",
      {name, version,
       argument("folder", "FOLDER", "as for `train`, or for a classifier FOLDER/LABEL/CAPTURE"),
       option("--picture", "FILE", "draw the confusion matrices into this SVG file")},
      std::bind_front(evaluate, std::cref(program)));
  add("activate", "Make a version the active one, without a trial",
      "  troupe models activate classifier 2.0\n  troupe models activate classifier configured",
      {name, version, reason}, activate);
  add("export", "Write the files of a version and their signatures",
      "  troupe models export classifier 2.0 copy/",
      {name, version, argument("folder", "FOLDER", "is made if it does not exist")}, export_files);
  add("remove", "Remove the files of a version", "  troupe models remove classifier 1.9",
      {name, version, reason}, showing("POST", "/v1/models/remove", print_registry));
  add("lowest", "Forbid all lower versions of a model", "  troupe models lowest classifier 2.0",
      {name, version, reason}, showing("POST", "/v1/models/lowest", print_registry));
  add("revoke", "Revoke a key for good, and unload what it has signed",
      "  troupe models revoke 3F1C0A9B7D52E864 --reason 'the laptop was stolen'",
      {argument("id", "", "as `list` shows it"), reason},
      showing("POST", "/v1/models/revoke", print_registry));
}
