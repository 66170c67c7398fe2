# The page at "/". Its files are compiled into the library, so a node needs no folder to serve it.
troupe_library(troupe_page SOURCES page_routes.cpp LIBRARIES troupe_report nlohmann_json::nlohmann_json)
troupe_embed(troupe_page troupe::page::page_files
  index.html style.css icon.svg main.js api.js dom.js numbers.js metrics.js chart.js cluster.js status.js tree.js
  caller.js page_address.js worst_state.js workers.html workers.js actors.html actors.js log.html log.js)
