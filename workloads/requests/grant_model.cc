#include "workloads/requests/grant_model.h"

#include <google/protobuf/descriptor.h>

#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

bool IsRangeGranted(const Bytes& granted, const Message& range, bool reverse) {
  const FieldDescriptor* start = range.GetDescriptor()->FindFieldByName("start_key");
  const FieldDescriptor* end = range.GetDescriptor()->FindFieldByName("end_key");
  if (start == nullptr) return true;
  const Bytes lower = range.GetReflection()->GetString(range, reverse ? end : start);
  const Bytes upper = range.GetReflection()->GetString(range, reverse ? start : end);
  Bytes behind = granted;
  ++behind.back();
  return !upper.empty() && (lower == upper || (granted <= lower && lower < upper && upper <= behind));
}

bool AreKeysGranted(const Bytes& granted, const Message& message, const char* name) {
  const FieldDescriptor* field = message.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr) return true;
  const google::protobuf::Reflection& fields = *message.GetReflection();
  if (!field->is_repeated()) return fields.GetString(message, field).starts_with(granted);
  for (int i = 0; i < fields.FieldSize(message, field); ++i) {
    if (!fields.GetRepeatedString(message, field, i).starts_with(granted)) return false;
  }
  return true;
}

}  // namespace

bool ResolvesForeignLocks(StoreMethod method) {
  return method == StoreMethod::kKvCleanup || method == StoreMethod::kKvCheckTxnStatus ||
         method == StoreMethod::kKvCheckSecondaryLocks || method == StoreMethod::kKvResolveLock;
}

bool IsWithinGrant(const Bytes& granted, const ModelledMethod& method, const Message& request) {
  if (ResolvesForeignLocks(method.method)) return true;
  if (method.method == StoreMethod::kMvccGetByStartTs) return false;  // It searches all keys.
  const FieldDescriptor* reverse = method.request->FindFieldByName("reverse");
  const bool reversed = reverse != nullptr && request.GetReflection()->GetBool(request, reverse);
  bool within = method.mode == KeyMode::kRaw ||
                (AreKeysGranted(granted, request, "primary_lock") && AreKeysGranted(granted, request, "secondaries"));
  ForEachMessage(request, [&](const Message& part) {
    within = within && AreKeysGranted(granted, part, "key") && AreKeysGranted(granted, part, "keys") &&
             IsRangeGranted(granted, part, reversed);
  });
  return within;
}

}  // namespace orrery
