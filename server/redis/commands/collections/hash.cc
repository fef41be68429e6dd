#include "server/redis/commands/collections/hash.h"

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/event_setting.h"

namespace orrery {

Result<RedisHash> RedisHash::Find(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> rows, RedisCollection::Find(call, 1, RedisType::kHash));
  return RedisHash(call, std::move(rows));
}

Result<RedisHash> RedisHash::FindOrMake(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection rows, RedisCollection::FindOrMake(call, 1, RedisType::kHash));
  return RedisHash(call, std::move(rows));
}

Status RedisHash::AddExpiries(const std::vector<Bytes>& names, FunctionRef<Field&(const Bytes&)> field_of) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call_->transaction.NowMs());
  ORRERY_ASSIGN_OR_RETURN(const auto expiries, rows_->expiries().Of(names));
  for (const auto& [name, expires_ms] : expiries) {
    Field& field = field_of(name);
    field.expires_ms = expires_ms;
    if (expires_ms > now_ms) continue;
    field.value.reset();
    if (call_->shared.probes != nullptr) ORRERY_PROBE(*call_->shared.probes, "redis.field.expired_but_stored");
  }
  return Status::Ok();
}

Result<RedisHash::Field> RedisHash::Lookup(const Bytes& name) {
  Field field;
  if (!rows_) return field;
  ORRERY_ASSIGN_OR_RETURN(field.value, rows_->Get(name));
  field.is_stored = field.value.has_value();
  if (field.is_stored && rows_->has_expiries()) {
    ORRERY_RETURN_IF_ERROR(AddExpiries({name}, [&field](const Bytes&) -> Field& { return field; }));
  }
  return field;
}

Result<std::map<Bytes, RedisHash::Field>> RedisHash::Lookup(const std::vector<Bytes>& names) {
  std::map<Bytes, Field> fields;
  for (const Bytes& name : names) {
    fields.try_emplace(name);
    YieldAfterWork(WorkOfBytes(name.size()));
  }
  if (!rows_) return fields;
  ORRERY_ASSIGN_OR_RETURN(auto values, rows_->GetMany(names));
  std::vector<Bytes> stored;
  for (auto& [name, value] : values) {
    fields[name] = {.value = std::move(value), .is_stored = true};
    if (rows_->has_expiries()) stored.push_back(name);
  }
  if (!stored.empty()) {
    ORRERY_RETURN_IF_ERROR(AddExpiries(stored, [&fields](const Bytes& name) -> Field& { return fields[name]; }));
  }
  return fields;
}

Status RedisHash::ForEachNamed(size_t first, FunctionRef<Status(const Bytes& name, Field& field)> visit) {
  while (first < call_->size()) {
    if (call_->reply.full()) return RedisReplyTooLarge(call_->reply);
    const std::vector<Bytes> names = call_->Batch(first);
    first += names.size();
    ORRERY_ASSIGN_OR_RETURN(auto fields, Lookup(names));
    for (const Bytes& name : names) ORRERY_RETURN_IF_ERROR(visit(name, fields[name]));
  }
  return Status::Ok();
}

Status RedisHash::Set(const Bytes& name, Field& field, Bytes value, uint64_t expires_ms) {
  ORRERY_ASSERT(rows_.has_value());
  if (!std::exchange(field.is_stored, true)) {
    ++rows_->record_.count;
    ++added_;
  }
  field.value.emplace();
  ORRERY_RETURN_IF_ERROR(rows_->Put(name, std::move(value)));
  return SetExpiry(name, field, expires_ms);
}

Status RedisHash::SetExpiry(const Bytes& name, Field& field, uint64_t expires_ms) {
  ORRERY_ASSERT(field.value.has_value());
  ++changes_;
  if (expires_ms == field.expires_ms) return Status::Ok();
  if (expires_ms != 0 && !call_->shared.HasVersion3()) return call_->shared.VersionRefusal(kRedisFieldExpiryRefusal);
  has_dropped_expiry_ |= field.expires_ms != 0;
  return rows_->expiries().Change(name, std::exchange(field.expires_ms, expires_ms), expires_ms);
}

Status RedisHash::Erase(const Bytes& name, Field& field) {
  ORRERY_RETURN_IF_ERROR(SetExpiry(name, field, 0));
  field = {};
  --rows_->record_.count;
  return rows_->Erase(name);
}

Status RedisHash::Save() {
  if (changes_ == 0) return Status::Ok();
  RedisRecord& record = rows_->record_;
  if (record.expiring != 0) {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call_->transaction.NowMs());
    // The sweeper may keep losing against the writers of a busy hash, so these remove more than they add.
    constexpr TunableSize kFieldsPerWrite("size.redis.settled_fields", 16);
    if (has_dropped_expiry_ || record.first_field_ms() <= now_ms) {
      const RedisEventFlags flags =
          call_->shared.events == nullptr ? RedisEventFlags() : call_->shared.events->ForWriter();
      ORRERY_RETURN_IF_ERROR(rows_->expiries().Settle(kFieldsPerWrite.Get() + added_, flags));
    }
    if (record.ends_ms() <= now_ms) return rows_->Save(0);
  }
  return rows_->SaveAdded(record.count, added_);
}

}  // namespace orrery
