# `cmake --install`: the libraries and headers for find_package(troupe), the programs, the configuration and the
# examples. `cpack` makes two Debian packages of it: troupe (the programs) and libtroupe-dev (everything for developers).
include(CMakePackageConfigHelpers)

set(troupe_package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)

install(TARGETS ${troupe_public_libraries} EXPORT troupeTargets
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/troupe COMPONENT development)
install(EXPORT troupeTargets NAMESPACE troupe:: DESTINATION ${troupe_package_folder} COMPONENT development)

configure_package_config_file(cmake/troupeConfig.cmake.in ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  INSTALL_DESTINATION ${troupe_package_folder} PATH_VARS CMAKE_INSTALL_DATADIR)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES
  ${PROJECT_BINARY_DIR}/troupeConfig.cmake ${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  cmake/components.cmake cmake/dependencies.cmake cmake/FindCAF.cmake
  DESTINATION ${troupe_package_folder} COMPONENT development)

install(DIRECTORY cmake/mutants DESTINATION ${troupe_package_folder} COMPONENT development
  PATTERN __pycache__ EXCLUDE)

# For programs that are not built with CMake: pkg-config --cflags --libs troupe
troupe_libraries_of(runtime_libraries troupe_runtime)
set(troupe_archives "")
foreach(library IN LISTS runtime_libraries)
  get_target_property(type ${library} TYPE)
  if(type STREQUAL STATIC_LIBRARY)
    string(APPEND troupe_archives " -l${library}")
  endif()
endforeach()
file(RELATIVE_PATH troupe_prefix_from_pkgconfig /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)  # the copy may be moved
configure_file(cmake/troupe.pc.in ${PROJECT_BINARY_DIR}/troupe.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/troupe.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)

install(DIRECTORY runtime/include/troupe DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
install(FILES messages/discovery.proto messages/serving.proto DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT development)
# The first imports the second by this path.
install(FILES messages/traffic.proto messages/discovery.proto DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/messages
  COMPONENT development)
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT development)
install(FILES README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR}
  COMPONENT development)
install(FILES chaos/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/chaos COMPONENT development)
install(FILES config/models/grammar.md config/models/classifier.md config/models/ddos.md config/models/malware.md
  DESTINATION ${CMAKE_INSTALL_DOCDIR}/config/models COMPONENT development)

install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs)
install(DIRECTORY config/ DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/config COMPONENT programs
  PATTERN "README.md" EXCLUDE)
install(TARGETS troupe troupe-chaos troupe-demo RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)
install(DIRECTORY chaos/scenarios DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT programs)

# For operators. The program writes its manual pages and its completion itself.
set(troupe_manual ${PROJECT_BINARY_DIR}/manual)
add_custom_command(OUTPUT ${troupe_manual}/troupe DEPENDS troupe
  COMMAND troupe help --man-pages ${troupe_manual}/man1
  COMMAND troupe completion bash > ${troupe_manual}/troupe)
add_custom_target(troupe_manual ALL DEPENDS ${troupe_manual}/troupe)
install(DIRECTORY ${troupe_manual}/man1 DESTINATION ${CMAKE_INSTALL_MANDIR} COMPONENT programs)
install(FILES ${troupe_manual}/troupe DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT programs)
if(SKBUILD)  # pip builds a wheel, see pyproject.toml.
  install(FILES cmake/bundle/launcher.py DESTINATION . RENAME __init__.py COMPONENT programs)
  return()
endif()

# These name /usr/bin and /etc, so they are only in the package. A plain installation has them in share/troupe/config.
install(FILES config/systemd/troupe.service DESTINATION lib/systemd/system COMPONENT programs EXCLUDE_FROM_ALL)
install(FILES config/systemd/troupe.yaml DESTINATION /etc/troupe COMPONENT programs EXCLUDE_FROM_ALL)
install(FILES config/logrotate/troupe DESTINATION /etc/logrotate.d COMPONENT programs EXCLUDE_FROM_ALL)

# Debian's libstdc++ is older than the compiler, so the packages bring the compiler's own.
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE file
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  # Packing strips only targets.
  install(CODE "execute_process(COMMAND [[${CMAKE_STRIP}]] --strip-unneeded -o [[${PROJECT_BINARY_DIR}/${library}]] [[${file}]]
    COMMAND_ERROR_IS_FATAL ANY)" COMPONENT programs EXCLUDE_FROM_ALL)
  install(FILES ${PROJECT_BINARY_DIR}/${library} DESTINATION lib/troupe COMPONENT programs EXCLUDE_FROM_ALL)
endforeach()
install(FILES cmake/bundle/gcc_runtime.txt DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs EXCLUDE_FROM_ALL)
foreach(program troupe troupe-chaos troupe-demo)
  # INSTALL_RPATH would pad the path in the build folder with empty entries, which mean the working directory.
  target_link_options(${program} PRIVATE "LINKER:-rpath,$ORIGIN/../lib/troupe")
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "Troupe <troupe@localhost>")
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL programs development)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME troupe)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_RECOMMENDS python3)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/cmake/conffiles)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libtroupe-dev)
# libtroupe-dev depends on the packages of the runtime, and recommends those of the other components.
troupe_packages_of(depends troupe_runtime)
troupe_packages_of(recommends ${troupe_public_libraries})
list(REMOVE_ITEM recommends ${depends} RapidJSON)
list(REMOVE_ITEM depends Boost)
foreach(relation DEPENDS RECOMMENDS)
  string(TOLOWER ${relation} packages)
  set(names "")
  foreach(package IN LISTS ${packages})
    list(APPEND names ${troupe_${package}_DEBIAN})
  endforeach()
  list(JOIN names ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_${relation})
endforeach()
string(PREPEND CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS "troupe, ")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
include(CPack)
