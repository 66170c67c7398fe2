# shellcheck shell=bash
# The unary cases of gRPC's interoperability tests and faults in the middle of calls, against the server of grpc-go.

check_grpc_client() {
  local folder=${root:?}/tests/engines/grpc_client
  configure release
  build release grpc_client_interop
  go_in "$folder" build -buildvcs=false -o "$root/build/grpc_client/server" . &&
    "$root/build/grpc_client/server" timeout 300 "$root/build/release/bin/grpc_client_interop"
}
