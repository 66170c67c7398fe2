# shellcheck shell=bash
# `./dev bench suite`. ./dev reads this file and provides its variables and helpers.

bench_suite() {
  local suite=(python3 -B "$root/bench/suite/main.py")
  need_packages python3
  if [[ ! " $* " =~ \ (-h|--help|--list|--show)[\ =] ]]; then
    "${suite[@]}" "$@" --list >/dev/null # A mistyped option should not cost a build.
    need_packages "${product_packages[@]}" curl redis-server time
    configure release TROUPE_BUILD_BENCH
    build release troupe troupe-chaos troupe-suite-node
  fi
  exec "${suite[@]}" "$@"
}
