#include "workloads/requests/message_fields.h"

#include <google/protobuf/descriptor.h>

#include <vector>

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

std::vector<const FieldDescriptor*> PresentMessageFields(const Message& message) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  std::erase_if(fields, [](const FieldDescriptor* field) { return field->message_type() == nullptr; });
  return fields;
}

}  // namespace

kvrpcpb::Context* MutableContextOf(Message& request) {
  const FieldDescriptor* field = request.GetDescriptor()->FindFieldByName("context");
  if (field == nullptr) return nullptr;
  return dynamic_cast<kvrpcpb::Context*>(request.GetReflection()->MutableMessage(&request, field));
}

const errorpb::Error* RegionErrorIn(const Message& response) {
  const FieldDescriptor* field = response.GetDescriptor()->FindFieldByName("region_error");
  if (field == nullptr || !response.GetReflection()->HasField(response, field)) return nullptr;
  return dynamic_cast<const errorpb::Error*>(&response.GetReflection()->GetMessage(response, field));
}

void ForEachMessage(const Message& message, FunctionRef<void(const Message&)> visit) {
  visit(message);
  const google::protobuf::Reflection& fields = *message.GetReflection();
  for (const FieldDescriptor* field : PresentMessageFields(message)) {
    if (!field->is_repeated()) ForEachMessage(fields.GetMessage(message, field), visit);
    for (int i = 0; field->is_repeated() && i < fields.FieldSize(message, field); ++i) {
      ForEachMessage(fields.GetRepeatedMessage(message, field, i), visit);
    }
  }
}

void ForEachMutableMessage(Message& message, FunctionRef<void(Message&)> visit) {
  visit(message);
  const google::protobuf::Reflection& fields = *message.GetReflection();
  for (const FieldDescriptor* field : PresentMessageFields(message)) {
    if (!field->is_repeated()) ForEachMutableMessage(*fields.MutableMessage(&message, field), visit);
    for (int i = 0; field->is_repeated() && i < fields.FieldSize(message, field); ++i) {
      ForEachMutableMessage(*fields.MutableRepeatedMessage(&message, field, i), visit);
    }
  }
}

}  // namespace orrery
