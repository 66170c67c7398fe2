# shellcheck shell=bash
# cantools loads the DBC files that Troupe writes, and decodes the values that Troupe does.

check_cantools() {
  local tools=${root:?}/build/cantools
  need_venv "$tools" "$root"
  "$tools/bin/pip" install -q cantools==46.0.0 || fail "pip could not install cantools"
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe "$tools/bin/python" -B "$root/tests/engines/cantools/cantools_test.py"
}
