#include "api/access/rights.h"

#include <algorithm>

#include "api/access/access_denied.h"

namespace orrery {
namespace {

constexpr Permissions kEachPermission[] = {kMayAdminister, kMayWrite, kMayRead};

/// The first key after all that begin with `prefix`; empty if there is none.
Bytes EndOfGrantedPrefix(ByteView prefix) {
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) end.back() = static_cast<char>(static_cast<uint8_t>(end.back()) + 1);
  return end;
}

std::string ScopeText(DataScope scope) {
  switch (scope.kind) {
    case DataKind::kRaw: return "raw data, keyspace " + std::to_string(scope.id);
    case DataKind::kTransactional: return "transactional data, keyspace " + std::to_string(scope.id);
    case DataKind::kRedis: return "Redis database " + std::to_string(scope.id);
    case DataKind::kChannel: return "Redis channels";
  }
  ORRERY_UNREACHABLE("kind of data");
}

std::string QuotedKey(ByteView key) {
  return "\"" + Printable(key) + "\"";
}

}  // namespace

void Rights::Add(DataKind kind, std::optional<uint32_t> id, ByteView prefix, Permissions permissions) {
  spans_.push_back(
      {.kind = kind, .id = id, .begin = Bytes(prefix), .end = EndOfGrantedPrefix(prefix), .permissions = permissions});
}

const Rights::Span* Rights::Find(DataScope scope, ByteView key, Permissions permission) const {
  const auto found = std::ranges::find_if(spans_, [&](const Span& span) {
    return span.kind == scope.kind && span.id.value_or(scope.id) == scope.id && (span.permissions & permission) != 0 &&
           key.starts_with(span.begin);
  });
  return found == spans_.end() ? nullptr : &*found;
}

bool Rights::Covers(DataScope scope, ByteView begin, ByteView end, Permissions permission) const {
  for (const Span* span = Find(scope, begin, permission); span != nullptr; span = Find(scope, span->end, permission)) {
    if (span->end.empty() || (!end.empty() && end <= span->end)) return true;
  }
  return false;
}

Status Rights::Lacks(DataScope scope, Permissions permission, const std::string& keys) const {
  const char* const name = permission == kMayRead ? "read" : permission == kMayWrite ? "write" : "admin";
  return AccessDenied("user " + user_ + " lacks " + name + " on " + keys + " (" + ScopeText(scope) + ")");
}

bool Rights::AllowsKey(DataScope scope, ByteView key, Permissions wanted) const {
  return cluster_admin_ || std::ranges::all_of(kEachPermission, [&](Permissions permission) {
           return (wanted & permission) == 0 || Find(scope, key, permission) != nullptr;
         });
}

bool Rights::AllowsSome(DataKind kind, std::optional<uint32_t> id, Permissions any_of) const {
  return cluster_admin_ || std::ranges::any_of(spans_, [&](const Span& span) {
           return span.kind == kind && (!id || !span.id || id == span.id) && (span.permissions & any_of) != 0;
         });
}

Status Rights::CheckKey(DataScope scope, ByteView key, Permissions wanted) const {
  for (const Permissions permission : kEachPermission) {
    if ((wanted & permission) != 0 && !AllowsKey(scope, key, permission)) {
      return Lacks(scope, permission, QuotedKey(key));
    }
  }
  return Status::Ok();
}

Status Rights::CheckRange(DataScope scope, ByteView begin, ByteView end, Permissions wanted) const {
  if (cluster_admin_) return Status::Ok();
  const bool holds_no_key = !end.empty() && begin == end;
  const bool reversed = !end.empty() && begin > end;
  for (const Permissions permission : kEachPermission) {
    if ((wanted & permission) == 0 || (holds_no_key && AllowsSome(scope.kind, scope.id, permission))) continue;
    if (reversed ? Covers(scope, "", "", permission) : Covers(scope, begin, end, permission)) continue;
    if (begin.empty() && end.empty()) return Lacks(scope, permission, "all keys");
    return Lacks(scope, permission,
                 "all keys from " + QuotedKey(begin) + " to " + (end.empty() ? "the end" : QuotedKey(end)));
  }
  return Status::Ok();
}

Status Rights::CheckPrefix(DataScope scope, ByteView prefix, Permissions wanted) const {
  return CheckRange(scope, prefix, EndOfGrantedPrefix(prefix), wanted);
}

Status Rights::CheckClusterAdmin() const {
  return cluster_admin_ ? Status::Ok() : AccessDenied("user " + user_ + " is not a cluster administrator");
}

bool Rights::HasGrantsOf(const Rights& earlier) const {
  if (cluster_admin_ || earlier.cluster_admin_) return cluster_admin_;
  auto wanted = earlier.spans_.begin();
  for (const Span& span : spans_) {
    if (wanted != earlier.spans_.end() && span == *wanted) ++wanted;
  }
  return wanted == earlier.spans_.end();
}

}  // namespace orrery
