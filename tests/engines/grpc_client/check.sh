# shellcheck shell=bash
# The unary cases of gRPC's interoperability tests and faults in the middle of calls, against the server of grpc-go.

check_grpc_client() {
  local folder=${root:?}/tests/engines/grpc_client go=go
  # This fails without Go, and with one that is older than go.mod asks for.
  if ! GOTOOLCHAIN=local go -C "$folder" list -m >/dev/null 2>&1; then
    need_conda go go
    go=$root/build/go/bin/go
  fi
  configure release
  build release grpc_client_interop
  CGO_ENABLED=0 GOTOOLCHAIN=local "$go" -C "$folder" build -buildvcs=false -o "$root/build/grpc_client/server" . &&
    "$root/build/grpc_client/server" timeout 300 "$root/build/release/bin/grpc_client_interop"
}
