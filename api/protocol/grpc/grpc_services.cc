#include "api/protocol/grpc/grpc_services.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include "api/proto/health.pb.h"
#include "api/proto/reflection.pb.h"

namespace orrery {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using grpc::reflection::v1::FileDescriptorResponse;
using grpc::reflection::v1::ServerReflectionRequest;
using grpc::reflection::v1::ServerReflectionResponse;

/// Who watches hears the state as it is, and at the end that the call is over.
class Health final : public GrpcHandler {
 public:
  Health(const bool& stopping, bool watches) : stopping_(stopping), watches_(watches) {}

  void OnMessage(GrpcServerCall& call, ByteView) override {
    grpc::health::v1::HealthCheckResponse response;
    using State = grpc::health::v1::HealthCheckResponse;
    response.set_status(stopping_ ? State::NOT_SERVING : State::SERVING);
    call.Send(response);
    if (!watches_) call.Finish();
  }
  bool idle() const override { return true; }

 private:
  const bool& stopping_;
  bool watches_;
};

/// Serialized descriptors by file, made when they are first asked for.
using FileTexts = std::map<std::string, Bytes>;

class Reflection final : public GrpcHandler {
 public:
  Reflection(const GrpcMethods& methods, FileTexts& texts) : methods_(methods), texts_(texts) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    ServerReflectionRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return call.Finish(GrpcCode::kInvalidArgument, "malformed " + request.GetTypeName());
    }
    ServerReflectionResponse response;
    response.set_valid_host(request.host());
    *response.mutable_original_request() = request;
    Answer(request, response);
    call.Send(response);
  }
  void OnHalfClose(GrpcServerCall& call) override { call.Finish(); }
  bool idle() const override { return true; }

 private:
  void Answer(const ServerReflectionRequest& request, ServerReflectionResponse& response) const {
    const DescriptorPool& pool = *DescriptorPool::generated_pool();
    switch (request.message_request_case()) {
      case ServerReflectionRequest::kListServices: return List(pool, response);
      case ServerReflectionRequest::kFileByFilename:
        return Describe(pool.FindFileByName(request.file_by_filename()), request.file_by_filename(), response);
      case ServerReflectionRequest::kFileContainingSymbol:
        return Describe(pool.FindFileContainingSymbol(request.file_containing_symbol()),
                        request.file_containing_symbol(), response);
      default: return Refuse(GrpcCode::kNotFound, "no message type has extensions", response);
    }
  }

  void List(const DescriptorPool& pool, ServerReflectionResponse& response) const {
    auto& list = *response.mutable_list_services_response();
    for (const std::string& service : methods_.Services()) {
      // Reflection's earlier name stands for the same service.
      if (pool.FindServiceByName(service) != nullptr) list.add_service()->set_name(service);
    }
  }

  static void Refuse(GrpcCode code, const std::string& why, ServerReflectionResponse& response) {
    response.mutable_error_response()->set_error_code(static_cast<int32_t>(code));
    response.mutable_error_response()->set_error_message(why);
  }

  /// With all that it imports.
  void Describe(const FileDescriptor* file, const std::string& name, ServerReflectionResponse& response) const {
    if (file == nullptr) return Refuse(GrpcCode::kNotFound, "not found: " + Printable(name), response);
    std::set<std::string> told;
    Describe(*file, told, *response.mutable_file_descriptor_response());
  }
  void Describe(const FileDescriptor& file, std::set<std::string>& told, FileDescriptorResponse& response) const {
    if (!told.insert(file.name()).second) return;
    Bytes& text = texts_[file.name()];
    if (text.empty()) {
      google::protobuf::FileDescriptorProto proto;
      file.CopyTo(&proto);
      text = proto.SerializeAsString();
    }
    response.add_file_descriptor_proto(text);
    for (int i = 0; i < file.dependency_count(); ++i) Describe(*file.dependency(i), told, response);
  }

  const GrpcMethods& methods_;
  FileTexts& texts_;
};

}  // namespace

void AddHealth(GrpcMethods& methods, const bool& stopping) {
  methods.Add("/grpc.health.v1.Health/Check", [&stopping] { return std::make_unique<Health>(stopping, false); });
  methods.Add("/grpc.health.v1.Health/Watch", [&stopping] { return std::make_unique<Health>(stopping, true); });
}

void AddReflection(GrpcMethods& methods) {
  const auto texts = std::make_shared<FileTexts>();
  for (const char* version : {"v1", "v1alpha"}) {
    methods.Add(std::string("/grpc.reflection.") + version + ".ServerReflection/ServerReflectionInfo",
                [&methods, texts] { return std::make_unique<Reflection>(methods, *texts); });
  }
}

}  // namespace orrery
