# shellcheck shell=bash
# The command `./dev fresh`. ./dev reads this file and provides `root`, `runtime_packages`, `say` and `fail`.

# A private mount namespace holds the mounts: they are gone when it ends, however it ends, before anything is deleted.
fresh() { # [PART] [RELEASE]
  local part=${1:-build} release=${2:-12}
  local -A suites=([12]=bookworm [13]=trixie)
  [[ $part =~ ^(build|setup|all|packages|wheel|subproject)$ ]] || fail "fresh proves build, setup, all, packages, wheel or subproject, not '$part'"
  [[ ${suites[$release]:-} ]] || fail "fresh makes Debian 12 or 13, not '$release'"
  [[ $EUID -eq 0 ]] || fail "fresh makes a Debian root and needs to be root"
  local tool
  for tool in debootstrap unshare chroot micromamba; do
    command -v "$tool" >/dev/null || fail "fresh needs $tool (apt-get install debootstrap util-linux; conda-forge has micromamba)"
  done
  unshare --mount --pid --fork mount -t tmpfs none /mnt 2>/dev/null || fail "fresh may not mount here (a container?)"
  local sources
  sources=$(debian_sources "${suites[$release]}")
  [[ $sources ]] || fail "apt on this machine has no source for Debian 12 or 13; fresh uses no other mirror"
  [[ -z $(git -C "$root" status --porcelain) ]] || say "changes that are not committed are left out"

  fresh_root=$(realpath -m "${TROUPE_FRESH_ROOT:-$(mktemp -d "${TMPDIR:-/var/tmp}/troupe-fresh.XXXXXX")}")
  [[ ${TROUPE_FRESH_ROOT:-} ]] || trap 'rm -rf --one-file-system "$fresh_root"' EXIT
  trap 'exit 1' INT TERM HUP
  local archives=${XDG_CACHE_HOME:-$HOME/.cache}/troupe-fresh begun=$SECONDS
  mkdir -p "$archives"/{base,packages} "$fresh_root"
  if [[ -e $fresh_root/etc/ssl/certs/machine.crt ]]; then
    say "going on in $fresh_root"
    git -C "$fresh_root/troupe" pull -q --ff-only
  else
    [[ -z $(ls -A "$fresh_root") ]] || fail "$fresh_root is neither empty nor a system that fresh has made"
    chmod 755 "$fresh_root" # it becomes /
    say "making a bare Debian $release"
    local first_packages=git,ca-certificates
    [[ $part != wheel ]] || first_packages=ca-certificates # git would bring libraries that the wheel must have itself.
    debootstrap --variant=minbase --include="$first_packages" --cache-dir="$archives/base" "${suites[$release]}" \
      "$fresh_root" "${sources%% *}" >"$archives/debootstrap.log" 2>&1 ||
      fail "debootstrap failed: $(tail -n 3 "$archives/debootstrap.log")"
    prepare_root "$sources"
    # The user's own service has the name of one that a package will bring.
    mkdir -p "$fresh_root/etc/systemd/system/multi-user.target.wants"
    printf '[Service]\nExecStart=/opt/prometheus\n[Install]\nWantedBy=multi-user.target\n' >"$fresh_root/etc/systemd/system/prometheus.service"
    ln -s /etc/systemd/system/prometheus.service "$fresh_root/etc/systemd/system/multi-user.target.wants/"
    enabled_services >"$fresh_root/enabled_services"
    git clone -q --no-hardlinks "$root" "$fresh_root/troupe"
    say "the bare system took $((SECONDS - begun)) s"
  fi
  npm_registry=$(npm config get registry 2>/dev/null || true) archives=$archives fresh_root=$fresh_root part=$part \
    unshare --mount --pid --fork --kill-child --propagation private "$root/dev" fresh-inside ||
    fail "the proof failed; the first error is above"
  say "proved in a bare Debian $release: $part ($((SECONDS - begun)) s in all)"
}

debian_sources() { # SUITE: "URI SUITE" lines for it, with the mirrors of this machine's apt, the main archive first
  # shellcheck disable=SC2016 # the dollars are apt's
  apt-get indextargets --format '$(ORIGIN) $(CODENAME) $(COMPONENT) $(REPO_URI) $(RELEASE)' 'Created-By: Packages' |
    sed -En "s/^Debian (bookworm|trixie)[a-z-]* main ([^ ]*) [a-z]*/\2 $1/p" | sort -u -k2
}

prepare_root() { # SOURCES: the machine's way to packages, without its third-party repositories
  local uri suite proxy=''
  while read -r uri suite; do printf 'deb %s %s main\n' "$uri" "$suite"; done <<<"$1" \
    >"$fresh_root/etc/apt/sources.list"
  eval "$(apt-config shell proxy Acquire::http::Proxy)"
  [[ -z $proxy ]] || printf 'Acquire::http::Proxy "%s";\n' "$proxy" >"$fresh_root/etc/apt/apt.conf.d/proxy"
  cp --dereference /etc/resolv.conf /etc/hosts "$fresh_root/etc/"
  cp --dereference /etc/ssl/certs/ca-certificates.crt "$fresh_root/etc/ssl/certs/machine.crt"
}

fresh_inside() { # in the namespace: the mounts, then the commands
  mount --bind "$fresh_root" "$fresh_root" # Tests can make mount namespaces only if / is a mount point.
  mount -t proc proc "$fresh_root/proc"
  mount --rbind /dev "$fresh_root/dev"
  mount --bind "$archives/packages" "$fresh_root/var/cache/apt/archives"
  [[ $part == wheel || -L $fresh_root/usr/local/bin/cmake ]] || toolchain_inside
  local capture begun
  capture=$(cd "$root" && git ls-files 'tests/captures/*.pcap' 'tests/captures/*.pcapng' | head -n 1)
  [[ $capture ]] || fail "there is no capture in tests/captures to try"
  if [[ $part != build ]]; then
    "${part}_inside" "$capture"
    return
  fi
  inside run demo
  begun=${EPOCHREALTIME/./}
  inside run demo --help
  [[ $((${EPOCHREALTIME/./} - begun)) -lt 2000000 ]] || fail "the second ./dev run demo took 2 s or more"
  inside test
  setup_inside
}

toolchain_inside() { # What the README expects a machine to have.
  cp "$(command -v micromamba)" "$fresh_root/usr/local/bin/"
  chroot "$fresh_root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    MAMBA_SSL_VERIFY=/etc/ssl/certs/machine.crt /troupe/cmake/install_toolchain >&2
}

enabled_services() { # of the bare root, but for systemd's own
  find "$fresh_root"/etc/{systemd/system,rc?.d} -type l ! -name 'K[0-9]*' -printf '%l\n' | sed 's|.*/||; s/\.service$//' | sort -u |
    grep -Ev '^(getty@|remote-fs\.|systemd-)'
}

setup_inside() {
  inside setup
  enabled_services | diff "$fresh_root/enabled_services" - || fail "./dev has enabled (>) or disabled (<) the services above"
}

all_inside() { # CAPTURE
  inside run discover "/troupe/$1"
  inside test --all
}

packages_inside() { # CAPTURE: installs both packages, and uses them as a developer and as an analyst would
  cp "$root"/build/packages/*.deb "$fresh_root/" || fail "there are no packages; run ./dev package first"
  chroot "$fresh_root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -ec "
    apt-get -q update
    apt-get -q -y install --no-install-recommends libc6-dev pkg-config systemd man-db /*.deb
    systemd-analyze verify troupe.service
    systemd-analyze security --offline=true --threshold=20 troupe.service >/exposure
    tail -n 1 /exposure
    g++ /usr/share/doc/troupe/docs/examples/first_service.cpp -o /first_service \$(pkg-config --cflags --libs troupe)
    /first_service
    ldd /usr/bin/troupe | grep lib/troupe/libstdc++
    troupe demo
    troupe discover /troupe/$1 | head -n 12" >&2
}

wheel_inside() { # CAPTURE: follows the tutorial for Python, and runs the programs of the tarball
  cp "$root"/build/packages/*.{whl,tar.gz} "$fresh_root/" || fail "there is no wheel; run ./dev package first"
  chroot "$fresh_root" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -ec "
    apt-get -q update
    apt-get -q -y install --no-install-recommends python3-venv
    id user || useradd user" >&2
  local downloads
  mapfile -t downloads < <(env | grep '^HF_HUB_DISABLE_\|^HF_HUB_.*TIMEOUT=')
  downloads+=({PIP_CERT,SSL_CERT_FILE}=/etc/ssl/certs/machine.crt)
  chroot --userspec=user:user "$fresh_root" env -i PATH=/usr/bin:/bin "${downloads[@]}" sh -ec "
    export HOME=\$(mktemp -d) && cd
    tar xf /troupe-*.tar.gz
    troupe-*/bin/troupe discover /troupe/$1 >report && head -n 12 report
    python3 -B /troupe/tests/integration/docs/tutorial.py /troupe/docs/tutorials/model.md /*.whl" >&2
}

subproject_inside() { # Without a build type nothing is optimized, which is the quickest to build.
  chroot "$fresh_root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -ec "
    apt-get -q update
    apt-get -q -y install --no-install-recommends ${runtime_packages[*]}
    cmake -S /troupe/tests/packaging/subproject -B /shop -G Ninja -DTROUPE_URL=file:///troupe \
      -DTROUPE_COMMIT=\$(git -C /troupe rev-parse HEAD)
    cmake --build /shop -j $jobs
    /shop/first_service | grep 'two teas cost 5'" >&2
}

inside() { # ARGS...: ./dev ARGS in the bare root, with nothing of this machine's environment but the way to npm's registry
  local begun=${EPOCHREALTIME/./}
  chroot "$fresh_root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 TERM="${TERM:-dumb}" \
    ${npm_registry:+NPM_CONFIG_REGISTRY="$npm_registry"} NPM_CONFIG_CAFILE=/etc/ssl/certs/machine.crt /troupe/dev "$@" ||
    fail "in the bare root, ./dev $* failed"
  local spent=$((${EPOCHREALTIME/./} - begun))
  say "$(printf '%d.%03d s: ./dev %s' $((spent / 1000000)) $((spent / 1000 % 1000)) "$*")"
}
