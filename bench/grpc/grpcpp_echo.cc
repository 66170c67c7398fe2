// grpcpp-echo sync|callback: the unary method of echo.proto with grpc++. It prints its port, and stops at the
// end of its input. main.py compiles it, so that the project does not depend on grpc++.

#include <grpcpp/grpcpp.h>

#include <iostream>
#include <limits>
#include <string>

#include "echo.grpc.pb.h"

using google::protobuf::StringValue;

struct sync_echo final : bench::Echo::Service {
  grpc::Status Call(grpc::ServerContext*, const StringValue* request, StringValue* response) override {
    *response = *request;
    return grpc::Status::OK;
  }
};

struct callback_echo final : bench::Echo::CallbackService {
  grpc::ServerUnaryReactor* Call(grpc::CallbackServerContext* context, const StringValue* request,
                                 StringValue* response) override {
    *response = *request;
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }
};

int main(int count, char** arguments) {
  sync_echo blocking;
  callback_echo reacting;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  const bool is_sync = count > 1 && std::string(arguments[1]) == "sync";
  builder.RegisterService(is_sync ? static_cast<grpc::Service*>(&blocking) : &reacting);
  const auto server = builder.BuildAndStart();
  std::cout << port << std::endl;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  server->Shutdown();
}
