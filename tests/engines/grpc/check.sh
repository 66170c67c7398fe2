# shellcheck shell=bash
# grpc-go's interoperability client, grpcurl, grpcio, tritonclient and KServe's clients call real nodes.

check_grpc() {
  local folder=${root:?}/tests/engines/grpc tools=$root/build/grpc
  need_packages openssl
  go_in "$folder" build -buildvcs=false -o "$tools/bin/" tool ||
    fail "Go could not build the interoperability client and grpcurl"
  need_venv "$tools/python" "$folder" # tritonclient needs an ml-dtypes that has no build for Python 3.15.
  "$tools/python/bin/pip" install -q 'tritonclient[grpc,http]==2.76.0' grpcio==1.86.1 grpcio-health-checking==1.86.1 \
    grpcio-reflection==1.86.1 numpy==2.6.0 protobuf==7.37.1 || fail "pip could not install grpcio and tritonclient"
  need_conda kserve python=3.13 pip # KServe rejects later versions of Python and of Protobuf.
  local -x KSERVE_PYTHON=$root/build/kserve/bin/python
  "$KSERVE_PYTHON" -m pip install -q kserve==0.21.0 grpcio==1.86.1 numpy==2.6.0 || fail "pip could not install kserve"
  configure release TROUPE_BUILD_TESTS
  build release troupe interop_server
  PROGRAMS=$root/build/release/bin TOOLS=$tools/bin timeout 900 "$tools/python/bin/python" -B "$folder/clients_test.py"
}
