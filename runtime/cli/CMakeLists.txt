# The command line. troupe_cli contains everything but main(), so that tests can run it.
troupe_library(troupe_cli
  SOURCES cache_command.cpp classify_command.cpp command_line.cpp config_command.cpp console.cpp diff_command.cpp discover_command.cpp export_sink.cpp
          flow_sinks.cpp json_sink.cpp node_command.cpp output.cpp progress_line.cpp refine_group.cpp score_sink.cpp session.cpp
          settings.cpp sla_command.cpp process_console.cpp text_sink.cpp train_classifier.cpp train_command.cpp train_grammar.cpp
          report/field_table.cpp report/group_report.cpp report/hex_view.cpp report/input_report.cpp
          report/message_order.cpp report/message_types.cpp report/type_pages.cpp report/style.cpp report/table.cpp report/time_line.cpp
          report/verdicts.cpp report/violations.cpp report/formatting.cpp
          help_commands.cpp manual.cpp node_access.cpp token_commands.cpp cluster_command.cpp store_commands.cpp
          checksum_command.cpp compare_command.cpp locate_command.cpp question.cpp hints.cpp report/field_text.cpp
          packet_stream.cpp stream_session.cpp teach_names.cpp messages_command.cpp
  LIBRARIES troupe_discovery troupe_wire troupe_config troupe_core_ingest troupe_core_parser troupe_core_grammar troupe_core_formats
            troupe_core_classifier_members troupe_core_questions troupe_core_grammar_training troupe_sla_report troupe_http_get troupe_cache_io
            CLI11::CLI11 nlohmann_json::nlohmann_json)
troupe_embed(troupe_cli troupe::cli::topic_files
  ../../docs/configuration.md ../../docs/formats.md ../../docs/http.md ../../docs/metrics.md ../../docs/operations.md
  ../../docs/troubleshooting.md ../../docs/cluster.md ../../docs/store.md ../../docs/inputs.md)
target_precompile_headers(troupe_cli PRIVATE <CLI/CLI.hpp>)  # 8 s in each file that includes it
target_compile_definitions(troupe_cli PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
# GCC 12 warns of an overlap in `"text" + std::string` that does not exist (GCC bug 105651).
target_compile_options(troupe_cli PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)

troupe_program(troupe SOURCES main.cpp LIBRARIES troupe_cli)
