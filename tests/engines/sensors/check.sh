# shellcheck shell=bash disable=SC2154
# One capture through the real Suricata, softflowd and nfdump. ./dev reads this file and provides its variables and helpers.

# Suricata 7 is in bookworm-backports. It is unpacked into FOLDER, so the machine gains neither a source nor a service.
unpack_suricata() { # FOLDER
  [[ -x $1/bin/suricata ]] && return
  local apt=(apt-get -y -q -o "Dir::Etc::SourceList=$1/backports.list" -o "Dir::State::Lists=$1/lists"
    -o "Dir::Cache=$1/cache" -o Debug::NoLocking=1) package
  mkdir -p "$1/lists/partial" "$1/cache/archives/partial" "$1/bin"
  # shellcheck disable=SC2016 # the dollars are apt's
  apt-get indextargets --format 'deb $(REPO_URI) bookworm-backports main' 'Origin: Debian' 'Codename: bookworm' |
    sort -u >"$1/backports.list"
  "${apt[@]}" update || say "some package lists could not be renewed; going on with those that are there"
  "${apt[@]}" install --download-only --reinstall --no-install-recommends {suricata,libhtp2}/bookworm-backports ||
    fail "apt could not download Suricata from bookworm-backports; its error is above"
  for package in "$1"/cache/archives/*.deb; do dpkg-deb -x "$package" "$1/tree"; done
  sed -i "s|/etc/suricata/|$1/tree/etc/suricata/|" "$1/tree/etc/suricata/suricata.yaml"
  printf '#!/bin/sh\nLD_LIBRARY_PATH="%s" exec "%s" "$@"\n' "$1/tree/usr/lib/$(uname -m)-linux-gnu" "$1/tree/usr/bin/suricata" \
    >"$1/bin/suricata"
  chmod +x "$1/bin/suricata"
}

check_sensors() {
  local folder=$root/build/sensors
  need_packages softflowd nfdump
  unpack_suricata "$folder"
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe SURICATA_CONFIG=$folder/tree/etc/suricata/suricata.yaml \
    PATH=$folder/bin:$PATH:/usr/sbin python3 -B "$root/tests/engines/sensors/sensors_test.py"
}
