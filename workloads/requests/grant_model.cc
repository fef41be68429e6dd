#include "workloads/requests/grant_model.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/reflection.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

/// The values of a field of bytes; none if the message has no such field.
std::vector<Bytes> BytesIn(const Message& message, const char* name) {
  const FieldDescriptor* field = message.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr) return {};
  if (!field->is_repeated()) return {message.GetReflection()->GetString(message, field)};
  const auto values = message.GetReflection()->GetRepeatedFieldRef<std::string>(message, field);
  return {values.begin(), values.end()};
}

/// Whether the answer to a write tells something about the key of `part`, which is the request or lies within it.
bool RevealsOldState(const ModelledMethod& method, const Message& request, const Message& part) {
  if (method.mode == KeyMode::kRaw) return method.method == StoreMethod::kRawCompareAndSwap;
  const auto* mutation = dynamic_cast<const kvrpcpb::Mutation*>(&part);
  if (mutation == nullptr) return false;
  const auto* lock = dynamic_cast<const kvrpcpb::PessimisticLockRequest*>(&request);
  return mutation->op() == kvrpcpb::Insert || mutation->op() == kvrpcpb::CheckNotExists ||
         mutation->assertion() != kvrpcpb::None ||
         (lock != nullptr && (lock->return_values() || lock->check_existence() || lock->lock_only_if_exists() ||
                              lock->wake_up_mode() != kvrpcpb::WakeUpModeNormal));
}

/// `granted`: the prefixes on which the user has the permission.
bool IsMet(const KeyNeed& need, std::vector<Bytes> granted) {
  if (need.end && (need.end->empty() || *need.end < need.begin)) return false;  // These count as all keys.
  if (need.end == need.begin) return !granted.empty();
  std::ranges::sort(granted);
  Bytes next = need.begin;
  for (const Bytes& prefix : granted) {
    if (!next.starts_with(prefix)) continue;
    next = prefix;
    ++next.back();
    if (!need.end || *need.end <= next) return true;
  }
  return false;
}

}  // namespace

accesspb::Grant PrefixGrant(accesspb::Permission permission, accesspb::Mode mode, const Bytes& prefix) {
  accesspb::Grant grant;
  grant.set_permission(permission);
  grant.set_keyspace(kDefaultKeyspaceName);
  grant.set_mode(mode);
  grant.set_prefix(prefix);
  return grant;
}

bool Gives(const accesspb::Grant& grant, accesspb::Permission permission, accesspb::Mode mode) {
  return (grant.permission() == permission || grant.permission() == accesspb::ADMIN) &&
         (grant.mode() == mode || grant.mode() == accesspb::ALL_MODES);
}

bool ResolvesForeignLocks(StoreMethod method) {
  return method == StoreMethod::kKvCleanup || method == StoreMethod::kKvCheckTxnStatus ||
         method == StoreMethod::kKvCheckSecondaryLocks || method == StoreMethod::kKvResolveLock;
}

std::vector<KeyNeed> NeedsOf(const ModelledMethod& method, const Message& request) {
  if (method.method == StoreMethod::kMvccGetByStartTs) return {{accesspb::READ, "", ""}};  // It searches all keys.
  const bool is_raw = method.mode == KeyMode::kRaw;
  const accesspb::Permission permission = method.writes ? accesspb::WRITE : accesspb::READ;
  const FieldDescriptor* reverse = method.request->FindFieldByName("reverse");
  const bool reversed = reverse != nullptr && request.GetReflection()->GetBool(request, reverse);
  std::vector<KeyNeed> needs;
  ForEachMessage(request, [&](const Message& part) {
    for (const std::string name : {"key", "keys", "primary_lock", "secondaries"}) {
      if (is_raw && !name.starts_with("key")) continue;
      for (const Bytes& key : BytesIn(part, name.c_str())) {
        needs.push_back({permission, key});
        if (RevealsOldState(method, request, part)) needs.push_back({accesspb::READ, key});
      }
    }
    for (const Bytes& lower : BytesIn(part, reversed ? "end_key" : "start_key")) {
      needs.push_back({method.writes && !is_raw ? accesspb::ADMIN : permission, lower,
                       BytesIn(part, reversed ? "start_key" : "end_key").at(0)});
    }
  });
  return needs;
}

bool IsWithinGrants(std::span<const accesspb::Grant> grants, const Bytes& front, const ModelledMethod& method,
                    const Message& request) {
  const auto granted = [&](accesspb::Permission permission) {
    std::vector<Bytes> prefixes;
    for (const accesspb::Grant& grant : grants) {
      if (Gives(grant, permission, method.mode == KeyMode::kRaw ? accesspb::RAW : accesspb::TXN)) {
        prefixes.push_back(front + grant.prefix());
      }
    }
    return prefixes;
  };
  if (method.method == StoreMethod::kKvResolveLock && BytesIn(request, "keys").empty()) return true;
  if (ResolvesForeignLocks(method.method)) return !granted(accesspb::READ).empty() || !granted(accesspb::WRITE).empty();
  return std::ranges::all_of(NeedsOf(method, request),
                             [&](const KeyNeed& need) { return IsMet(need, granted(need.permission)); });
}

}  // namespace orrery
