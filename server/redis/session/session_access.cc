// Who a session is, and what it may do.

#include "api/permit.h"
#include "runtime/network.h"
#include "server/redis/commands/admin/redaction.h"
#include "server/redis/commands/event_names.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/data/access.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

namespace orrery {

RedisChoices RedisCommandSession::FirstChoices() const {
  const RedisShared& shared = service_.shared();
  // A configured password is required of certificate holders too, as it is without access control.
  if (!shared.password.empty()) return {};
  if (shared.authority == nullptr) return {.authenticated = true};
  return {.authenticated = certified_.has_value(), .principal = certified_.value_or(Principal())};
}

void RedisCommandSession::OnCertificate(const PeerIdentity& holder) {
  certified_ = Principal{.user = holder.user, .is_store = holder.store.valid()};
  choices_ = FirstChoices();
}

Result<std::shared_ptr<const Rights>> RedisCommandSession::Authorize(const Order& order,
                                                                     const RedisChoices& choices) const {
  const Authority* authority = service_.shared().authority;
  if (authority == nullptr || (order.command->flags & kRedisNoAuth) != 0) return std::shared_ptr<const Rights>();
  Result<std::shared_ptr<const Rights>> rights = authority->RightsOf(choices.principal);
  if (!rights.ok()) return AsRedisRefusal(rights.status());
  if ((*rights)->cluster_admin()) return std::shared_ptr<const Rights>();
  ORRERY_RETURN_IF_ERROR(CheckRedisCommand(**rights, choices.database, *order.command, order.words));
  return rights;
}

Status RedisCommandSession::RunAuthorized(const Order& order, RedisCall& call) const {
  constexpr uint32_t kUsesData = kRedisReads | kRedisWrites | kRedisScript;
  const Authority* const authority = call.shared.authority;
  if (authority == nullptr) return RunWithRedisEvents(call);
  // It comes first, because Authorize may yield.
  std::optional<Permit> permit;
  if ((order.command->flags & kUsesData) != 0) {
    const Principal& principal = call.choices.principal;
    if (auto rights = authority->RightsOf(principal); rights.ok())
      permit.emplace(*authority, principal, *std::move(rights));
  }
  const Result<std::shared_ptr<const Rights>> limits = Authorize(order, call.choices);
  Status status = limits.status();
  if (limits.ok()) {
    if (IsRedisAdministrativeChange(*order.command, order.words)) AuditChange(order, call.choices.principal);
    const RedisTransaction::Restriction restriction(call.transaction, limits->get());
    call.permit = permit ? &*permit : nullptr;
    status = RunWithRedisEvents(call);
    // Its reply is complete, and nothing is committed yet. So a pop that is refused here loses no element.
    if (status.ok() || IsRedisAnswer(status)) {
      if (Status lost = ConfirmRedisRights(call); !lost.ok()) status = std::move(lost);
    }
    call.permit = nullptr;
  }
  if (IsAccessDenied(status)) AuditRefusal(*order.command, order.words, status);
  return status;
}

void RedisCommandSession::AuditChange(const Order& order, const Principal& principal) const {
  service_.shared().authority->AuditChange(principal,
                                           DescribeRedisCall(*order.command, order.words) + " from " + client_->Name());
}

bool RedisCommandSession::MayReceive(const RedisDisclosure& disclosure) const {
  const Authority* authority = service_.shared().authority;
  const bool reveals = disclosure.channel != nullptr || disclosure.place != nullptr || disclosure.shows_commands;
  if (authority == nullptr || !reveals) return true;
  const Result<std::shared_ptr<const Rights>> rights = authority->RightsOf(choices_.principal);
  if (!rights.ok() || (disclosure.shows_commands && !CheckOwnsRedisData(**rights).ok())) return false;
  if (disclosure.channel != nullptr && !(*rights)->AllowsKey(kRedisChannels, *disclosure.channel, kMayRead))
    return false;
  return disclosure.place == nullptr || CheckRedisRow(**rights, *disclosure.place, kMayRead).ok();
}

void RedisCommandSession::AuditRefusal(const RedisCommand& command, std::span<const Bytes> words,
                                       const Status& why) const {
  Authority* authority = service_.shared().authority;
  if (authority == nullptr) return;
  // The arguments of other commands are values.
  const std::span<const Bytes> shown = IsRedisAdministrativeChange(command, words) ? words : words.first(1);
  authority->AuditRefusal(DescribeRedisCall(command, shown) + " from " + client_->Name(), why);
}

}  // namespace orrery
