#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/log.h"
#include "runtime/real/real_network.h"

// The handshake of RealNetwork: which process is accepted as a peer.

namespace orrery {
namespace {

/// How long a refused side may take to read our Hello and leave.
constexpr Duration kRefusalPatience = seconds(1);

}  // namespace

std::optional<Hello> RealNetwork::TakeAnswer(NodeId node) {
  const auto taken = last_answers_.extract(node);
  return taken.empty() ? std::nullopt : std::optional(taken.mapped());
}

void RealNetwork::Forget(NodeId node) {
  last_answers_.erase(node);
  Peer* const peer = FindPeer({node, 0});
  if (peer == nullptr) return;
  ORRERY_ASSERT(peer->inbound == nullptr);
  peer->sender = nullptr;
  if (peer->outbound != nullptr) CloseConnection(*peer->outbound);
  peer->outbound = nullptr;
  peer->queue.Clear();
  forget_.push_back(peer->endpoint);
}

void RealNetwork::OnHello(Connection& connection, const Hello& hello) {
  if (!connection.inbound()) last_answers_[connection.peer.node] = hello;
  // A caller only asks who listens here, or looks for the store whose address this blank process has.
  if (connection.inbound() && (hello.cluster == kAnyCluster) != (hello_.cluster == kAnyCluster)) {
    Unwatch(connection);
    Watch(connection.shared_from_this(), kRefusalPatience);
    return connection.Reject({});
  }
  Status checked = CheckHello(connection, hello);
  if (checked.ok() && connection.tls() != nullptr) {
    const Result<PeerIdentity> holder = ClusterTls::Authenticate(*connection.tls(), hello.node);
    if (!holder.ok()) return Refuse(connection, holder.status(), holder.status().message());
    connection.identity = *holder;
    if (connection.inbound() && IsClientNode(hello.node)) {
      Hello bound = hello;
      bound.node = tls_->BindClient(hello.node, *holder);
      return Establish(connection, bound);
    }
  }
  if (checked.ok()) checked = CheckNotSuperseded(hello);
  if (checked.ok() && connection.inbound()) checked = CheckNotCopy(connection, hello);
  if (!checked.ok()) return Refuse(connection, checked);
  Establish(connection, hello);
}

Status RealNetwork::CheckHello(const Connection& connection, const Hello& hello) const {
  const std::string them = Describe(hello.endpoint()) + " of cluster " + ToString(hello.cluster);
  const std::string us = Describe(self()) + " of cluster " + ToString(hello_.cluster);
  if (hello.cluster == kAnyCluster && hello_.cluster != kAnyCluster) {
    return Status(StatusCode::kUnavailable, "the process there has an empty data directory, and has not joined yet");
  }
  if (hello.cluster != hello_.cluster) {
    return Status(StatusCode::kWrongTarget, "another cluster: it is " + them + ", we are " + us);
  }
  if (hello.endpoint() == self()) {
    return Status(StatusCode::kWrongTarget, hello.boot == hello_.boot ? "the address is that of this process, " + us
                                                                      : "it claims the id of this process, " + us);
  }
  if (!hello.node.valid()) return Status(StatusCode::kWrongTarget, "it has no node id");
  if (!connection.inbound() && hello.endpoint() != connection.peer) {
    return Status(StatusCode::kWrongTarget, "it is " + them + ", we expected " + Describe(connection.peer));
  }
  return Status::Ok();
}

Status RealNetwork::CheckNotSuperseded(const Hello& hello) const {
  const Peer* peer = FindPeer(hello.endpoint());
  if (!options_.prefer_successor || peer == nullptr || !peer->twins.IsSuperseded(hello.boot)) return Status::Ok();
  if (!peer->connected() && clock_.Now() >= peer->disconnected_at + options_.successor_patience) return Status::Ok();
  return Status(StatusCode::kWrongTarget,
                Describe(hello.endpoint()) + " runs twice: a later process has taken the place of this one");
}

/// A process that was never seen may be a restart whose old connection still looks alive, so it is let in once.
Status RealNetwork::CheckNotCopy(const Connection& connection, const Hello& hello) {
  Peer* peer = FindPeer(hello.endpoint());
  if (options_.prefer_successor || peer == nullptr || peer->boot == hello.boot || !peer->twins.Knows(hello.boot) ||
      peer->outbound == nullptr || !peer->outbound->established()) {
    return Status::Ok();
  }
  ReportTwins(*peer, peer->twins.Refused(connection.address(), clock_.Now()));
  return Status(StatusCode::kWrongTarget, Describe(peer->endpoint) + " runs twice: the one at " +
                                              peer->outbound->address() + " is accepted, the one that calls from " +
                                              connection.address() +
                                              " is not: it was started from a copy of the data directory");
}

void RealNetwork::Refuse(Connection& connection, const Status& why, std::string_view told) {
  ++counters_.hellos_refused;
  WarnLimited("refused the connection " + std::string(connection.inbound() ? "from " : "to ") + connection.address() +
              ": " + std::string(why.message()));
  Unwatch(connection);
  Watch(connection.shared_from_this(), kRefusalPatience);
  connection.Reject(told);
  if (!connection.inbound()) DialFailed(PeerOf(connection.peer), why.Wrap(connection.address()));
}

void RealNetwork::Establish(Connection& connection, const Hello& hello) {
  const std::shared_ptr<Connection> keep = connection.shared_from_this();
  Peer& peer = PeerOf(hello.endpoint());
  const bool displaces = peer.connected() && peer.boot != hello.boot;
  // A Hello does not say whom it is for. A connected peer may be looking for a node that had this address before us,
  // and will hang up without a message. Only a message shows that the call is meant to join or replace the connection.
  if (connection.inbound() && peer.connected() && !displaces && connection.PostponeHello()) return;
  if (displaces) {
    if (!connection.inbound()) peer.outbound = nullptr;
    EndEpoch(peer, Status(StatusCode::kClosed, "it was restarted"));
  } else if (connection.inbound() && peer.inbound != nullptr) {
    EndEpoch(peer, Status(StatusCode::kClosed, "it has called again"));
  }
  Unwatch(connection);
  connection.peer = peer.endpoint;
  connection.Establish();
  if (connection.inbound() && IsClientNode(hello.node)) connection.UsePool(arriving_, clock_);
  (connection.inbound() ? peer.inbound : peer.outbound) = keep;
  peer.boot = hello.boot;
  if (!IsClientNode(hello.node)) ReportTwins(peer, peer.twins.Greeted(hello.boot, connection.address(), clock_.Now()));
  peer.established_at = clock_.Now();
  peer.tried.clear();
  peer.last_error = Status::Ok();
  ++counters_.connections_established;
  ORRERY_LOG(log_, IsClientNode(peer.endpoint.node) ? LogLevel::kDebug : LogLevel::kInfo, "net",
             "connected {} {} ({}){}", connection.inbound() ? "from" : "to", Describe(peer.endpoint),
             connection.address(), connection.identity.has_value() ? " with TLS" : "");
  if (!peer.queue.empty()) MarkDirty(peer);
  // The caller may be a copy. Nothing is sent, so it can acknowledge nothing, until the known address has been tried.
  if (displaces && connection.inbound() && !options_.prefer_successor && addresses_.Find(hello.node)) {
    peer.retry_at = clock_.Now();
    Dial(peer);
  }
}

void RealNetwork::ReportTwins(const Peer& peer, const std::optional<std::string>& two) {
  if (!two.has_value()) return;
  ORRERY_LOG(log_, LogLevel::kError, "net",
             "{} runs twice, at {}: one of them was started from a copy of the other's data directory; stop it",
             Describe(peer.endpoint), *two);
}

}  // namespace orrery
