# shellcheck shell=bash
# Both ways to get the server with pip. Each follows the tutorial in a new virtual environment outside the checkout.

follow_model_tutorial() { # WHEEL
  local tools=${root:?}/build/tutorial
  need_venv "$tools" "$root/tests/engines/serving" # The tutorial uses ONNX Runtime as well.
  python3 -B "$root/tests/integration/docs/tutorial.py" "$root/docs/tutorials/model.md" "$1" "$tools/bin/python3"
}

check_wheel() (
  need_packages python3-venv patchelf python3-wheel
  configure release
  build release troupe_manual troupe-chaos troupe-demo
  folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT
  /usr/bin/python3 -B "$root/cmake/bundle/bundle.py" "$root/build/release" "$folder" || fail "packing failed"
  tar -C "$folder" -xf "$folder"/*.tar.gz --strip-components 1
  mkdir "$folder/lib/override"
  cp "$folder"/lib/troupe/librdkafka.* "$folder/lib/override"
  [[ $(ldd "$folder/bin/troupe") == *lib/override/librdkafka* ]] || fail "lib/override does not replace a bundled library"
  follow_model_tutorial "$folder"/*.whl
)

check_git_url() ( # Changes that are not committed are left out.
  need_packages python3-venv
  folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT
  python3 -m venv "$folder/venv"
  # With the compiler, the options and the relative path of build/release, the objects come from ccache.
  CXX=c++ "$folder/venv/bin/pip" install --cache-dir "$folder/cache" --config-settings cmake.define.TROUPE_WARNINGS_AS_ERRORS=ON \
    --config-settings build-dir=build/release "git+file://$root@$(git -C "$root" rev-parse HEAD)" || fail "pip could not install the last commit"
  "$folder/venv/bin/troupe" --version || fail "pip has installed no command"
  follow_model_tutorial "$(find "$folder/cache" -name 'troupe_serving-*.whl')"
)
