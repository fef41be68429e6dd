#include "server/redis/session/authorization.h"

#include <fmt/core.h>

#include "api/access/access_denied.h"
#include "api/access/permit.h"
#include "server/redis/commands/admin/redaction.h"
#include "server/redis/commands/event_names.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/access.h"

namespace orrery {

Result<std::shared_ptr<const Rights>> AuthorizeRedisOrder(const RedisShared& shared, const RedisOrder& order,
                                                          const RedisChoices& choices) {
  const Authority* authority = shared.authority;
  if (authority == nullptr || (order.command->flags & kRedisNoAuth) != 0) return std::shared_ptr<const Rights>();
  Result<std::shared_ptr<const Rights>> rights = authority->RightsOf(choices.principal);
  if (!rights.ok()) return AsRedisRefusal(rights.status());
  if ((*rights)->cluster_admin()) return std::shared_ptr<const Rights>();
  ORRERY_RETURN_IF_ERROR(CheckRedisCommand(**rights, choices.database, *order.command, order.words));
  return rights;
}

Status RunAuthorizedRedisOrder(const RedisOrder& order, RedisCall& call, std::string_view client) {
  constexpr uint32_t kUsesData = kRedisReads | kRedisWrites | kRedisScript;
  const Authority* const authority = call.shared.authority;
  if (authority == nullptr) return RunWithRedisEvents(call);
  // It comes first, because AuthorizeRedisOrder may yield.
  std::optional<Permit> permit;
  if ((order.command->flags & kUsesData) != 0) {
    const Principal& principal = call.choices.principal;
    if (auto rights = authority->RightsOf(principal); rights.ok())
      permit.emplace(*authority, principal, *std::move(rights));
  }
  const Result<std::shared_ptr<const Rights>> limits = AuthorizeRedisOrder(call.shared, order, call.choices);
  Status status = limits.status();
  if (limits.ok()) {
    if (IsRedisAdministrativeChange(*order.command, order.words)) {
      AuditRedisChange(call.shared, order, call.choices.principal, client);
    }
    const RedisTransaction::Restriction restriction(call.transaction, limits->get());
    call.permit = permit ? &*permit : nullptr;
    status = RunWithRedisEvents(call);
    // Its reply is complete, and nothing is committed yet. So a pop that is refused here loses no element.
    if (status.ok() || IsRedisAnswer(status)) {
      if (Status lost = ConfirmRedisRights(call); !lost.ok()) status = std::move(lost);
    }
    call.permit = nullptr;
  }
  if (IsAccessDenied(status)) AuditRedisRefusal(call.shared, *order.command, order.words, status, client);
  return status;
}

void AuditRedisChange(const RedisShared& shared, const RedisOrder& order, const Principal& principal,
                      std::string_view client) {
  if (shared.authority == nullptr) return;
  shared.authority->AuditChange(principal,
                                fmt::format("{} from {}", DescribeRedisCall(*order.command, order.words), client));
}

void AuditRedisRefusal(const RedisShared& shared, const RedisCommand& command, std::span<const Bytes> words,
                       const Status& why, std::string_view client) {
  if (shared.authority == nullptr) return;
  // The arguments of other commands are values.
  const std::span<const Bytes> shown = IsRedisAdministrativeChange(command, words) ? words : words.first(1);
  shared.authority->AuditRefusal(fmt::format("{} from {}", DescribeRedisCall(command, shown), client), why);
}

}  // namespace orrery
