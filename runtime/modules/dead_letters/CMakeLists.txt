# The dead letters of pipelines in the store.
troupe_actor_library(troupe_dead_letters SOURCES letter_table.cpp letter_ends.cpp letter_commands.cpp dead_letters_module.cpp
  LIBRARIES troupe_pipelines troupe_store nlohmann_json::nlohmann_json)
troupe_embed(troupe_dead_letters troupe::letters::page_files page/dead_letters.html page/dead_letters.js page/dead_letters.css)
