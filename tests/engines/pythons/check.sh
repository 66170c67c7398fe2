# shellcheck shell=bash
# Runs the tests of the Python package with the oldest interpreter that it supports, a middle one, and the newest.

check_pythons() {
  local version python
  configure release
  build release troupe
  local -x TROUPE=${root:?}/build/release/bin/troupe PYTHONPATH=$root/runtime/python TROUPE_VERSION
  TROUPE_VERSION=$("$TROUPE" --version | grep -oEm1 '[0-9]+\.[0-9]+\.[0-9]+' | head -1)
  for version in 3.9 3.11 3.14; do
    need_conda "python$version" "python=$version" pip
    python=$root/build/python$version/bin/python
    "$python" -m pip install -q 'numpy<3' 'pydantic>=2,<3' 'tomli<3' || fail "pip could not install for Python $version"
    timeout 900 "$python" -B -m unittest discover -s "$root/tests/runtime/python" -p '*_test.py' || return
    SERVED_PYTHON=$python timeout 900 /usr/bin/python3 -B \
      "$root/tests/integration/operations/serve_handlers_test.py" || return
  done
}
