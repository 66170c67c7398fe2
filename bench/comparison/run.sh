#!/usr/bin/env bash
# Builds, tests and measures the three versions of the service `pricing`.
#
#   run.sh PREFIX     PREFIX is the folder in which Troupe is installed
set -euo pipefail
export LC_ALL=C

readonly rounds=3
readonly flags=(-O2 -Wall -Wextra -Werror)
folder=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

fail() {
  echo "run.sh: $*" >&2
  exit 1
}

require() { # COMMAND PACKAGE
  command -v "$1" >/dev/null || fail "$1 is missing. On Debian 12: apt-get install $2"
}

# Prints the lines of code of each part, without blank lines and comments.
count_lines() { # NAME FILE...
  awk -v name="$1" '
    FNR == 1 { part = "service" }
    /^(\/\/|%%) Part: / { part = $3 }
    !/^[[:space:]]*(\/\/|%|$)/ { ++lines[part] }
    END { printf "%-24s%10d%10d%14d\n", name, lines["service"], lines["tests"], lines["measurement"] }
  ' "${@:2}"
}

# Runs a version, which tests itself first. Its results are lines of caller, latency and rate, separated by tabs.
run() { # COMMAND...
  "$@" >output || fail "the tests failed: $*"
  grep $'\t' output >>results
}

median() { # CALLER COLUMN
  grep "^$1"$'\t' results | cut -f "$2" | sort -g | sed -n "$((rounds / 2 + 1))p"
}

[[ $# == 1 ]] || fail "usage: run.sh PREFIX, the folder in which Troupe is installed"
[[ -f $1/include/troupe/node.hpp ]] || fail "Troupe is missing in $1. To install it: cmake --install BUILD --prefix $1"
prefix=$(cd "$1" && pwd)
require g++ g++
require cmake cmake
require erlc erlang-base
g++ -E -include caf/all.hpp -x c++ /dev/null >/dev/null 2>&1 ||
  fail "CAF is missing. On Debian 12: apt-get install libcaf-dev"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

g++ -std=c++23 "${flags[@]}" "$folder/caf.cpp" -o caf -lcaf_core -pthread
erlc -Werror "$folder/pricing.erl" "$folder/pricing_sup.erl"
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(comparison LANGUAGES CXX)
find_package(troupe REQUIRED COMPONENTS simulation)
add_executable(pricing "$folder/troupe.cpp")
target_link_libraries(pricing PRIVATE troupe::simulation)
END
{ cmake . -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_CXX_FLAGS="${flags[*]}" && cmake --build .; } >output 2>&1 ||
  fail "the version with Troupe does not build: $(cat output)"

printf '%-24s%10s%10s%14s\n' "lines of code" service tests measurement
count_lines CAF "$folder/caf.cpp"
count_lines Erlang "$folder/pricing.erl" "$folder/pricing_sup.erl"
count_lines Troupe "$folder/troupe.cpp"

# Each version has one scheduler thread, because sequential requests cannot use more.
for ((round = 0; round < rounds; ++round)); do
  run ./caf
  run erl +S 1 -noshell -s pricing main -s init stop
  run ./pricing
done
printf '\n%-24s%13s%14s\n' "100,000 requests" median rate
cut -f 1 results | sort -u | while read -r caller; do
  printf '%-24s%10.1f us%12.0f/s\n' "$caller" "$(median "$caller" 2)" "$(median "$caller" 3)"
done
