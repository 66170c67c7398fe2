# Models in Python and files of trees, as services that the configuration declares.
troupe_actor_library(troupe_serving
  SOURCES declaration.cpp model_workers.cpp project_identity.cpp project_guard.cpp
          handler_traits.cpp model_responses.cpp serving_routes.cpp serving_module.cpp
          python_package.cpp version_parts.cpp python_versions.cpp edit_watcher.cpp loaded_data.cpp
          run_folder.cpp lacking_files.cpp first_files.cpp data_sample.cpp
  LIBRARIES troupe_core_serving troupe_models troupe_cluster nlohmann_json::nlohmann_json)
set(python_files __init__ answers calls channel client concurrent_worker errors event_loop first_data loading logs metrics
                 child_site payload pins replies spans streams testing uploads validation worker)
list(TRANSFORM python_files REPLACE ".+" "../../python/troupe/\\0.py")
troupe_embed(troupe_serving troupe::serving::python_files ${python_files})
add_subdirectory(cli)
