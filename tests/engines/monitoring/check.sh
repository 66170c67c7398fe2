# shellcheck shell=bash
# The shipped rules and dashboards with a real Prometheus. It takes 14 minutes, of which TROUPE_QUIET_SECONDS=600 are quiet.

check_monitoring() {
  configure release TROUPE_BUILD_TESTS
  build release troupe troupe-demo back_office pricing_node till
  TROUPE_PROGRAM=${root:?}/build/release/bin/troupe node "$root/tests/engines/monitoring/monitoring_test.mjs"
}
