#include "workloads/tikv/api_v2.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "api/keys/keys.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/assert.h"
#include "runtime/base/function_ref.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

/// All other bytes in transactional requests and answers are keys.
constexpr std::string_view kNoKeys[] = {"value", "values", "short_value", "resource_group_tag"};

bool IsKey(const FieldDescriptor& field) {
  return field.type() == FieldDescriptor::TYPE_BYTES &&
         std::find(std::begin(kNoKeys), std::end(kNoKeys), field.name()) == std::end(kNoKeys);
}

void ChangeField(Message& message, const FieldDescriptor& field, FunctionRef<void(std::string&)> change) {
  const Reflection& fields = *message.GetReflection();
  if (!field.is_repeated()) {
    std::string key = fields.GetString(message, &field);
    change(key);
    return fields.SetString(&message, &field, std::move(key));
  }
  for (int i = 0; i < fields.FieldSize(message, &field); ++i) {
    std::string key = fields.GetRepeatedString(message, &field, i);
    change(key);
    fields.SetRepeatedString(&message, &field, i, std::move(key));
  }
}

void ChangeKeys(Message& message, FunctionRef<void(std::string&)> change) {
  const Reflection& fields = *message.GetReflection();
  std::vector<const FieldDescriptor*> present;
  fields.ListFields(message, &present);
  for (const FieldDescriptor* field : present) {
    if (IsKey(*field)) ChangeField(message, *field, change);
    const bool holds_keys = field->name() != "context" && field->name() != "region_error";
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE || !holds_keys) continue;
    if (!field->is_repeated()) ChangeKeys(*fields.MutableMessage(&message, field), change);
    for (int i = 0; field->is_repeated() && i < fields.FieldSize(message, field); ++i) {
      ChangeKeys(*fields.MutableRepeatedMessage(&message, field, i), change);
    }
  }
}

/// A range without a border reaches to that of the keyspace. Backwards it begins at its end.
void NameBorders(Message& request, const Bytes& front, const Bytes& behind) {
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  const Reflection& fields = *request.GetReflection();
  const FieldDescriptor* begin = type.FindFieldByName("start_key");
  const FieldDescriptor* end = type.FindFieldByName("end_key");
  if (begin == nullptr || end == nullptr) return;
  const FieldDescriptor* reverse = type.FindFieldByName("reverse");
  if (reverse != nullptr && fields.GetBool(request, reverse)) std::swap(begin, end);
  if (!fields.HasField(request, begin)) fields.SetString(&request, begin, front);
  if (!fields.HasField(request, end)) fields.SetString(&request, end, behind);
}

}  // namespace

void ToApiV2(Message& request, Keyspace keyspace) {
  const Bytes front = PlainKey(KeyMode::kTransactional, keyspace, "");
  ChangeKeys(request, [&front](std::string& key) { key.insert(0, front); });
  NameBorders(request, front, PlainKey(KeyMode::kTransactional, Keyspace{keyspace.id + 1}, ""));
  const FieldDescriptor* context = request.GetDescriptor()->FindFieldByName("context");
  ORRERY_ASSERT(context != nullptr);
  static_cast<kvrpcpb::Context&>(*request.GetReflection()->MutableMessage(&request, context))
      .set_api_version(kvrpcpb::APIVersion::V2);
}

void FromApiV2(Message& response, Keyspace keyspace) {
  const Bytes front = PlainKey(KeyMode::kTransactional, keyspace, "");
  ChangeKeys(response, [&front](std::string& key) {
    ORRERY_ASSERT_THAT(key.starts_with(front), "API V2 answers a key without mode and keyspace");
    key.erase(0, front.size());
  });
}

}  // namespace orrery
