# The command line of any program with modules (<troupe/program.hpp>), and the commands of every node.
troupe_library(troupe_program
  SOURCES command_line.cpp config_command.cpp console.cpp invocation.cpp help_commands.cpp inspection_commands.cpp manual.cpp
          node_access.cpp node_command.cpp process_console.cpp settings.cpp sla_command.cpp style.cpp table.cpp
          text_width.cpp token_commands.cpp own_node.cpp kept_findings.cpp output.cpp parameters.cpp printing.cpp
          progress_bar.cpp service_manager.cpp
  LIBRARIES troupe_runtime troupe_http_get $<BUILD_INTERFACE:CLI11::CLI11>)

# troupe_commands(NAME SOURCES a.cpp ... LIBRARIES x ...): the commands of a built-in module.
function(troupe_commands name)
  troupe_library(${name} ${ARGN} troupe_program)
endfunction()
