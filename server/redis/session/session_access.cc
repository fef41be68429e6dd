// Who a session is, and what it may do.

#include "runtime/network.h"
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
  if (call.shared.authority == nullptr) return RunWithRedisEvents(call);
  const Result<std::shared_ptr<const Rights>> limits = Authorize(order, call.choices);
  Status status = limits.status();
  if (limits.ok()) {
    if (IsRedisAdministrativeChange(*order.command, order.words)) AuditChange(order, call.choices.principal);
    const RedisTransaction::Restriction restriction(call.transaction, limits->get());
    status = RunWithRedisEvents(call);
  }
  if (IsAccessDenied(status)) AuditRefusal(*order.command, status);
  return status;
}

void RedisCommandSession::AuditChange(const Order& order, const Principal& principal) const {
  constexpr size_t kWordsMax = 16;
  std::string action = "Redis " + std::string(order.command->name);
  for (size_t i = 1; i < std::min(order.words.size(), kWordsMax); ++i) action += " " + Printable(order.words[i]);
  service_.shared().authority->AuditChange(principal, action + " from " + client_->Name());
}

bool RedisCommandSession::MayReceive(const RedisMessage& message) const {
  const Authority* authority = service_.shared().authority;
  if (authority == nullptr) return true;
  const Result<std::shared_ptr<const Rights>> rights = authority->RightsOf(choices_.principal);
  const NoSuspendScope at_once("a message is delivered");
  if (message.topic == RedisTopic::kMonitor) return rights.ok() && CheckOwnsRedisData(**rights).ok();
  return rights.ok() && (*rights)->AllowsKey(kRedisChannels, message.channel, kMayRead) &&
         (message.about.empty() || CheckRedisRow(**rights, message.about, kMayRead).ok());
}

void RedisCommandSession::AuditRefusal(const RedisCommand& command, const Status& why) const {
  Authority* authority = service_.shared().authority;
  if (authority == nullptr) return;
  authority->AuditRefusal("Redis " + std::string(command.name) + " from " + client_->Name(), why);
}

}  // namespace orrery
