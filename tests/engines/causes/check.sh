# shellcheck shell=bash
# `trace why` on real processes that are killed, frozen, slow or failing: of Troupe, and of OpenTelemetry's SDK for Python.

check_live_causes() {
  local folder=${root:?}/tests/engines/causes sdk=$root/build/causes
  need_node
  need_venv "$sdk" "$root"
  "$sdk/bin/pip" install -q -r "$folder/requirements.txt" || fail "pip could not install OpenTelemetry's SDK"
  configure release TROUPE_BUILD_TESTS
  build release tracing_test_shop
  TROUPE_SHOP=$root/build/release/bin/tracing_test_shop PYTHON=$sdk/bin/python node "$folder/live_test.mjs"
}
