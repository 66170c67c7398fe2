# shellcheck shell=bash
# As a new user would: installs the Python package, serves models of scikit-learn and ONNX, and rolls out second versions.
# It downloads 470 MB of models from Hugging Face once, and needs 7 GB of temporary space and user namespaces.

check_serving() {
  local tools=${root:?}/build/serving
  local -x ORT_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_TELEMETRY=1 HF_HOME=$tools/hub
  local -x HF_HUB_ETAG_TIMEOUT=86400 # huggingface_hub 2 overflows on the far longer one that may be set for a mirror.
  need_venv "$tools" "$root/tests/engines/serving" # ONNX Runtime has no build for Python 3.15.
  "$tools/bin/pip" install -q numpy==2.6.0 scikit-learn==1.10.0 onnx==1.24.0 onnxruntime==1.32.0 skl2onnx==1.21.0 \
    huggingface_hub==2.10.0 safetensors==0.8.0 tokenizers==1.0.1 \
    "$root/runtime/python" || fail "pip could not install the package and the libraries of the models"
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe timeout 900 "$tools/bin/python" -B "$root/tests/engines/serving/serving_test.py"
}
