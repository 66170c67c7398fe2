#pragma once

#include <functional>
#include <memory>

namespace troupe {

class node_module;
struct module_context;
struct module_declaration;

namespace cli {  // only for this project: how the built-in modules add their commands
struct command_table;
}  // namespace cli

/// A module before it runs, see <troupe/module.hpp>. A plain value that any number of nodes can use.
struct module_definition {
  std::function<std::unique_ptr<node_module>(const module_context&)> make;
  // Most of the built-in objectives watch metrics that only a module can publish. A node without such a
  // module leaves them out.
  bool serves_built_in_objectives = false;
  // What `define_module` has declared. It is null for a module of `module_of`, which has no name.
  std::shared_ptr<const module_declaration> declaration = {};
};

}  // namespace troupe
