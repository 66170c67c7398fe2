#include "runtime/modules/serving/python_package.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <fstream>
#include <stdexcept>

#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::serving {

/// The files of the package for Python, by their names. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> python_files();

python_environment python_environment::read(const std::filesystem::path& file) try {
  if (file_size(file) > 1U << 20U)
    throw std::runtime_error(concat({file_name, " has more than 1 MiB"}));
  const auto tree = nlohmann::json::parse(std::ifstream(file));
  if (tree.at("format") != 1)
    throw std::runtime_error(concat({file_name, " has another format than 1"}));
  python_environment out{tree.at("python").get<std::string>()};
  out.installed = tree.value("installed", out.installed);
  return out;
} catch (const nlohmann::json::exception& failure) {
  throw std::runtime_error(concat({file_name, ": ", failure.what()}));
}

std::string python_environment::text() const {
  return nlohmann::json{{"format", 1}, {"python", program}, {"installed", installed}}.dump(2) +
         '\n';
}

python_package::python_package(std::filesystem::path state_folder)
    : state_folder_(std::move(state_folder)), folder_(state_folder_) {
  for (const auto& [name, text] : python_files())
    file_sets::write_file(folder_.path() / "troupe" / name, text);
  file_sets::write_file(folder_.path() / "site/sitecustomize.py",
                        python_files().at("child_site.py"));
}

// The package of the node comes first, whichever one is installed.
process_command python_package::command(const std::string& program, const std::string& pins) const {
  constexpr const char* script =
      "import sys; sys.path.insert(0, sys.argv[1]); from troupe.worker import main; "
      "from troupe.pins import pin; "
      "sys.exit(main(pin(sys.argv[2], sys.argv[3:]) if sys.argv[2] else sys.argv[3:]))";
  const bool is_path = program.find('/') != std::string::npos;
  return {is_path ? std::filesystem::absolute(program).string() : program,
          {"-c", script, folder_.path(), pins}};
}

python_environment python_package::inspect(
    const std::string& program, const std::map<std::string, std::string>& variables) const {
  const file_sets::private_folder scratch(state_folder_);
  const std::string file = scratch.path() / "installed";
  process_command probe = command(program, {});
  probe.arguments.insert(probe.arguments.end(), {"troupe.pins:Inventory", "file=" + file});
  probe.environment = variables;
  if (const auto hello = probe_process(probe, "inventory", std::chrono::minutes(1)); !hello) {
    throw std::runtime_error(
        concat({hello.error().text, "; name your Python with --python or serving.python"}));
  }
  python_environment out{probe.executable};
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) out.installed.push_back(line);
  if (out.installed.empty()) throw std::runtime_error(program + " has not listed its packages");
  return out;
}

}  // namespace troupe::serving
