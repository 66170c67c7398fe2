# `troupe demo` starts this program. It is the README's first command, so it links only the modules that it shows.
troupe_program(troupe-demo SOURCES shop.cpp narrator.cpp ../cli/demo_main.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_rollouts troupe_tracing troupe_anomalies troupe_alerts troupe_protobuf)
troupe_embed(troupe-demo troupe::chaos::demo_files demo.yaml)
