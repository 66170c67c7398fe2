# shellcheck shell=bash
# Serves docs/examples/openai_api to OpenAI's own client, on loopback. It downloads 360 MB from Hugging Face once.

check_openai() {
  local tools=${root:?}/build/serving
  local -x HF_HUB_DISABLE_TELEMETRY=1 HF_HOME=$tools/hub
  local -x HF_HUB_ETAG_TIMEOUT=86400 # huggingface_hub 2 overflows on the far longer one that may be set for a mirror.
  need_venv "$tools" "$root/docs/examples/openai_api"
  "$tools/bin/pip" install -q -r "$root/docs/examples/openai_api/requirements.txt" || fail "pip could not install the libraries"
  configure release
  build release troupe
  PATH=$tools/bin:$PATH TROUPE=$root/build/release/bin/troupe timeout 900 python3 -B "$root/tests/engines/openai/openai_test.py"
}
