# shellcheck shell=bash
# Runs the tests of the Python package and of `troupe serve` with the oldest interpreter that it supports, a middle one, and the two newest.

check_pythons() {
  local version python discover=${root:?}/tests/engines/pythons/discover.py
  configure release
  build release troupe
  local -x TROUPE=$root/build/release/bin/troupe PYTHONPATH=$root/runtime/python TROUPE_VERSION
  TROUPE_VERSION=$("$TROUPE" --version | grep -oEm1 '[0-9]+\.[0-9]+\.[0-9]+' | head -1)
  for version in 3.9 3.11 3.14 3.15; do
    need_conda "python$version" "python=$version" pip
    python=$root/build/python$version/bin/python
    "$python" -m pip install -q 'numpy<3' 'pydantic>=2,<3' 'tomli<3' || fail "pip could not install for Python $version"
    timeout 900 "$python" -B "$discover" "$root/tests/runtime/python" '*_test.py' || return
    timeout 900 "$python" -B "$discover" "$root/tests/integration/operations" 'serve_*test.py' || return
  done
}
