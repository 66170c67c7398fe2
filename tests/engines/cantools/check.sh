# shellcheck shell=bash
# cantools loads the DBC files that Troupe writes, and decodes the values that Troupe does.

check_cantools() {
  local tools=${root:?}/build/cantools
  need_packages python3-venv
  [[ -x $tools/bin/pip ]] || python3 -m venv "$tools"
  "$tools/bin/pip" install -q cantools==45.1.0 || fail "pip could not install cantools"
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe "$tools/bin/python" -B "$root/tests/engines/cantools/cantools_test.py"
}
