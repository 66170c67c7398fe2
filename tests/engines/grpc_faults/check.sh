# shellcheck shell=bash
# The gRPC server of a real node with Python's grpcio, over TLS, and with clients that misbehave.

check_grpc_faults() {
  need_packages python3-grpcio openssl
  configure release TROUPE_BUILD_BENCH
  build release troupe-grpc-echo
  TROUPE_PROGRAMS=${root:?}/build/release/bin /usr/bin/python3 -B "$root/tests/engines/grpc_faults/faults_test.py"
}

bench_grpc() {
  need_packages python3 nghttp2-client libgrpc++-dev protobuf-compiler-grpc pkg-config
  configure release TROUPE_BUILD_BENCH
  build release troupe-grpc-echo
  exec python3 -B "$root/bench/grpc/main.py" "$@"
}
