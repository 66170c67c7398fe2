# shellcheck shell=bash
# grpc-go's interoperability client, grpcurl, grpcio, tritonclient and KServe's clients call real nodes.

check_grpc() {
  local folder=${root:?}/tests/engines/grpc tools=$root/build/grpc
  need_packages python3-venv openssl
  go_in "$folder" build -buildvcs=false -o "$tools/bin/" tool ||
    fail "Go could not build the interoperability client and grpcurl"
  [[ -x $tools/python/bin/pip ]] || python3 -m venv "$tools/python"
  "$tools/python/bin/pip" install -q 'tritonclient[grpc,http]==2.75.0' grpcio==1.86.1 grpcio-health-checking==1.81.1 \
    grpcio-reflection==1.81.2 kserve==0.21.0 numpy==2.4.6 protobuf==6.33.6 ||
    fail "pip could not install grpcio, tritonclient and kserve"
  configure release TROUPE_BUILD_TESTS
  build release troupe interop_server
  PROGRAMS=$root/build/release/bin TOOLS=$tools/bin timeout 900 "$tools/python/bin/python" -B "$folder/clients_test.py"
}
