#include "server/tikv/v2_keys.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "api/keys/keys.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

/// Fields that hold keys, wherever they stand in requests and answers.
constexpr std::string_view kKeyFields[] = {"key",          "keys",         "start_key",   "end_key",
                                           "primary_lock", "primary",      "primary_key", "secondaries",
                                           "lock_key",     "deadlock_key", "start",       "end"};

constexpr size_t kPrefixBytes = 4;  // Mode and keyspace.

bool HoldsKeys(const FieldDescriptor& field) {
  return field.type() == FieldDescriptor::TYPE_BYTES &&
         std::find(std::begin(kKeyFields), std::end(kKeyFields), field.name()) != std::end(kKeyFields);
}

/// Hands every key of a message to `change`, and takes what that makes of it.
Status ChangeKeys(Message& message, FunctionRef<Status(std::string&)> change) {
  const Reflection& fields = *message.GetReflection();
  std::vector<const FieldDescriptor*> present;
  fields.ListFields(message, &present);
  for (const FieldDescriptor* field : present) {
    const int count = field->is_repeated() ? fields.FieldSize(message, field) : 1;
    const bool is_message = field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE;
    if (!HoldsKeys(*field) && (!is_message || field->name() == "context" || field->name() == "region_error")) continue;
    for (int i = 0; i < count; ++i) {
      if (is_message) {
        ORRERY_RETURN_IF_ERROR(ChangeKeys(field->is_repeated() ? *fields.MutableRepeatedMessage(&message, field, i)
                                                               : *fields.MutableMessage(&message, field),
                                          change));
        continue;
      }
      std::string key =
          field->is_repeated() ? fields.GetRepeatedString(message, field, i) : fields.GetString(message, field);
      ORRERY_RETURN_IF_ERROR(change(key));
      if (field->is_repeated()) {
        fields.SetRepeatedString(&message, field, i, std::move(key));
      } else {
        fields.SetString(&message, field, std::move(key));
      }
    }
  }
  return Status::Ok();
}

/// Clients expect the front also of keys that an error leaves empty.
void NameEmptyKeys(Message& message, const Bytes& prefix, bool inside) {
  const Reflection& fields = *message.GetReflection();
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* field = type.field(i);
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE && field->name() != "region_error") {
      const int count = field->is_repeated() ? fields.FieldSize(message, field) : 0;
      for (int at = 0; at < count; ++at) {
        NameEmptyKeys(*fields.MutableRepeatedMessage(&message, field, at), prefix, true);
      }
      if (field->is_repeated() || !fields.HasField(message, field)) continue;
      NameEmptyKeys(*fields.MutableMessage(&message, field), prefix, true);
    } else if (inside && type.name() != "KvPair" && HoldsKeys(*field) && !field->is_repeated() &&
               !fields.HasField(message, field)) {
      fields.SetString(&message, field, prefix);
    }
  }
}

/// Without its prefix, a bound that is only a prefix reads as "unbounded". That is wrong for an empty or reversed
/// range, which would become a whole keyspace: rewrites the former and refuses the latter.
Status NormaliseV2Range(Message& request) {
  const Reflection& fields = *request.GetReflection();
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  const FieldDescriptor* lower = type.FindFieldByName("start_key");
  const FieldDescriptor* upper = type.FindFieldByName("end_key");
  if (lower == nullptr || upper == nullptr) return Status::Ok();
  const FieldDescriptor* reverse = type.FindFieldByName("reverse");
  if (reverse != nullptr && fields.GetBool(request, reverse)) std::swap(lower, upper);
  const Bytes begin = fields.GetString(request, lower);
  const Bytes end = fields.GetString(request, upper);
  if (!end.empty() && end < begin) return Status(StatusCode::kInvalidArgument, "the range ends before it begins");
  if (end.size() != kPrefixBytes) return Status::Ok();
  if (begin.empty()) return Status(StatusCode::kInvalidArgument, "the range has no lower bound to name its keyspace");
  if (begin == end) {
    fields.SetString(&request, lower, begin + '\0');
    fields.SetString(&request, upper, end + '\0');
  }
  return Status::Ok();
}

}  // namespace

Result<Keyspace> TakeV2Prefixes(Message& request, Keyspace otherwise) {
  ORRERY_RETURN_IF_ERROR(NormaliseV2Range(request));
  const Bytes mode(1, static_cast<char>(KeyMode::kTransactional));
  std::optional<Bytes> prefix;
  // The end of a range that has no other is the next keyspace's begin: the least front is the one that counts.
  ORRERY_RETURN_IF_ERROR(ChangeKeys(request, [&](const std::string& key) {
    if (key.size() < kPrefixBytes || !key.starts_with(mode)) {
      return Status(StatusCode::kInvalidArgument,
                    "key " + Printable(key) + " does not begin with the transactional mode and a keyspace");
    }
    const Bytes front = key.substr(0, kPrefixBytes);
    if (!prefix || front < *prefix) prefix = front;
    return Status::Ok();
  }));
  if (!prefix) {
    if (otherwise.id < kKeyspaceMax) return otherwise;
    return Status(StatusCode::kInvalidArgument, "there is no keyspace " + std::to_string(otherwise.id));
  }
  const auto byte = [&prefix](size_t i) { return static_cast<uint32_t>(static_cast<uint8_t>((*prefix)[i])); };
  const Keyspace keyspace{byte(1) << 16 | byte(2) << 8 | byte(3)};
  if (keyspace.id >= kKeyspaceMax) return Status(StatusCode::kInvalidArgument, "the last keyspace holds no keys");
  const Bytes behind = PlainKey(KeyMode::kTransactional, Keyspace{keyspace.id + 1}, "");
  ORRERY_RETURN_IF_ERROR(ChangeKeys(request, [&](std::string& key) {
    if (key.starts_with(*prefix)) {
      key.erase(0, kPrefixBytes);
    } else if (key == behind) {
      key.clear();
    } else {
      return Status(StatusCode::kInvalidArgument,
                    "key " + Printable(key) + " is not in the same keyspace as the other keys");
    }
    return Status::Ok();
  }));
  return keyspace;
}

void AddV2Prefixes(Message& response, Keyspace keyspace) {
  const Bytes prefix = PlainKey(KeyMode::kTransactional, keyspace, "");
  ChangeKeys(response, [&](std::string& key) {
    key.insert(0, prefix);
    return Status::Ok();
  }).IgnoreError();  // There is none.
  NameEmptyKeys(response, prefix, false);
}

}  // namespace orrery
