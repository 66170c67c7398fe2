# Builds docs/examples against the installed copy of tests/packaging/user_builds.py, and runs them.
set(ENV{TROUPE_BINARY_DIR} ${BINARY_DIR})
set(ENV{CXX} ${COMPILER})
set(prefix ${BINARY_DIR}/user_builds/prefix)
set(work ${BINARY_DIR}/embed_test)
file(REMOVE_RECURSE ${work})
file(MAKE_DIRECTORY ${work})

function(step)
  execute_process(COMMAND ${ARGN} RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(failed)
    list(JOIN ARGN " " command)
    message(FATAL_ERROR "${command}\n${output}")
  endif()
  set(output "${output}" PARENT_SCOPE)
endfunction()

# expect(TEXT PROGRAM ARGS...): the program prints a line that matches.
function(expect text)
  step(${ARGN})
  message("${output}")
  if(NOT output MATCHES "${text}")
    message(FATAL_ERROR "expected: ${text}")
  endif()
endfunction()

# build(PROJECT NAME): the programs of the project are then in ${work}/NAME.
function(build project name)
  step(python3 -B ${SOURCE_DIR}/tests/packaging/user_builds.py build ${SOURCE_DIR}/${project})
  file(CREATE_LINK ${output} ${work}/${name} SYMBOLIC)
endfunction()

build(docs/examples build)
expect("two teas cost 5" ${work}/build/first_service)
expect("tea is on its way\ncoffee is sold out" ${work}/build/nested_calls)
expect("Ann: Hello\nBob has joined\nBob has left: timed out\nBob is too late: the actor has ended" ${work}/build/chat)
# CAF writes "unhandled exception" to the same stream from a thread of its own, at times within a line.
expect("the actor crashed while it handled the request.*sum after the restart: 6" ${work}/build/caf_actors)
expect("the empty word is poisoned, troupe has 6 letters" ${work}/build/module)
expect("PASSED  . 1 test" ${work}/build/pricing_test)
expect("succeeded: the first report" ${work}/build/jobs ${work}/jobs.sqlite)
expect("vase goes to alice\nsold out\nsold out" ${work}/build/orders ${work}/orders.sqlite)
expect("PASSED  . 2 tests" ${work}/build/orders_test)
expect("PASSED  . 2 tests" ${work}/build/teashop_test)
expect("Sells tea and coffee" ${work}/build/teashop --help)
expect("Modbus, [1-9]" ${work}/build/discovery ${SOURCE_DIR}/tests/captures/modbus_poll.pcap)
# The server reads the output of the caller, and so ends after it.
expect("asks 5, and alice owes 5" sh -c "cd ${work} && mkfifo ended && build/cluster serve 127.0.0.1:0 <>ended |
  (read -r _ _ address && build/cluster call $address 2>&1 | tee ended)")

build(docs/examples/stock stock)
expect("PASSED  . 2 tests" ${work}/stock/stock_test)
step(python3 -B ${SOURCE_DIR}/tests/structure/stock_example.py ${work}/stock/shop)

step(${CMAKE_COMMAND} -S ${SOURCE_DIR}/tests/mutants/program -B ${work}/shop -G Ninja
  -DCMAKE_PREFIX_PATH=${prefix} -DCMAKE_CXX_COMPILER=${COMPILER})
expect("discount.hpp:4: not noticed: [^\n]*10.*notices 3 of 4 mutants"
  ${CMAKE_COMMAND} --build ${work}/shop --target discount_test_mutants)

# A program with services of its own carries no part of protocol discovery.
step(ldd ${work}/build/first_service)
if(output MATCHES "(libre2|pcap|protobuf|tcmalloc|curl|hiredis|xxhash|sqlite3|pq)")
  message(FATAL_ERROR "troupe::runtime links lib${CMAKE_MATCH_1}:\n${output}")
endif()

# The same without CMake. pkg-config finds the private libraries of the package by its own files.
set(ENV{PKG_CONFIG_PATH} "${prefix}/lib/pkgconfig:${prefix}/lib/x86_64-linux-gnu/pkgconfig")
step(sh -c "${COMPILER} -fsyntax-only ${SOURCE_DIR}/docs/examples/first_service.cpp $(pkg-config --cflags troupe)")
set(object ${work}/build/CMakeFiles/first_service.dir/first_service.cpp.o)
step(sh -c "${COMPILER} ${object} -o ${work}/without_cmake $(pkg-config --libs troupe)")
expect("two teas cost 5" ${work}/without_cmake)
file(REMOVE_RECURSE ${work})
