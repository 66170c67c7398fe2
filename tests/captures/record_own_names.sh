#!/usr/bin/env bash
# Records own_names/: three protocols that the classifier was not trained on, in ten different uses each.
# It needs root and the packages git, rsync, chrony and tcpdump. Everything runs in a network namespace of its own.
set -euo pipefail
[[ ${1:-} == inside ]] || exec unshare --net "$0" inside
target=$(cd "$(dirname "$0")" && pwd)/own_names
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$work"' EXIT
cd "$work"
chmod 755 .
ip link set lo up

# record NAME NUMBER COMMAND...: even numbers are for teaching, odd ones for testing.
record() {
  local parts=(taught new)
  local file=$target/$1/${parts[$2 % 2]}/$2.pcap
  mkdir -p "${file%/*}"
  tcpdump --immediate-mode -U -s 4000 -i lo -w - >"$file" 2>/dev/null &
  sleep 0.5
  "${@:3}" >/dev/null
  sleep 0.3
  kill $!
  wait $!
}

names=(apple kernel web-shop notes x firmware2 photos backup_old tools dotfiles)
for name in "${names[@]}"; do
  git init -q -b main "$name"
  echo "$name" >"$name/$name.txt"
  git -C "$name" add .
  git -C "$name" -c user.name=Example -c user.email=user@example.org commit -qm "Begin $name"
  printf '[%s]\npath = %s\n' "$name" "$work/$name" >>rsyncd.conf
done
git daemon --export-all --base-path=. --listen=127.0.0.1 &
rsync --daemon --no-detach --config=rsyncd.conf --address=127.0.0.1 </dev/null &
chronyd -d -x -u root "pidfile $work/chronyd.pid" "bindcmdaddress /" "local stratum 8" "server 192.0.2.1 offline" 2>/dev/null &

queries=(tracking sources activity sourcestats "manual list" "sources -v" tracking "sourcename 192.0.2.1" "sourcestats -a" activity)
for number in "${!names[@]}"; do
  name=${names[number]}
  if ((number % 3)); then
    record git "$number" git clone -q "git://127.0.0.1/$name" "copy$number"
    record rsync "$number" rsync -az "rsync://127.0.0.1/$name/$name.txt" .
  else
    record git "$number" git -c protocol.version=0 ls-remote "git://127.0.0.1/$name"
    record rsync "$number" rsync --protocol=30 "rsync://127.0.0.1/$name"
  fi
  record chronyc "$number" chronyc -n -h 127.0.0.1 "${queries[number]}"
done
