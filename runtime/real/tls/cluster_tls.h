#pragma once

#include <array>
#include <memory>

#include "runtime/base/status.h"
#include "runtime/network.h"
#include "runtime/real/real_options.h"

namespace orrery {

class Clock;
class Log;
class TlsChannel;
class TlsIdentity;

/// Whether `node` could start with these options; always with ClusterTlsMode::kOff. kInvalidArgument names the file and
/// what is wrong: it cannot be read, the key does not match, or the certificate is not valid now or is another store's.
/// A store's must also be signed by one of its own CAs. Blocks while it reads the files.
Status CheckClusterTls(const ClusterTlsOptions& options, NodeId node);

/// Holds the certificates of one RealNetwork, and decides which certificate may act as which node. Owned by the
/// network. Nothing here suspends.
class ClusterTls {
 public:
  /// Errors as CheckClusterTls; a reload that fails those checks is logged and ignored. `clock` and `log` outlive it.
  /// Requires: the mode is not kOff.
  static Result<std::unique_ptr<ClusterTls>> Load(const ClusterTlsOptions& options, NodeId node, Clock& clock,
                                                  Log& log);
  ~ClusterTls();
  ClusterTls(const ClusterTls&) = delete;
  ClusterTls& operator=(const ClusterTls&) = delete;

  TlsIdentity& identity() { return *identity_; }
  bool dials() const { return options_.mode >= ClusterTlsMode::kDial; }
  bool is_required() const { return options_.mode == ClusterTlsMode::kRequire; }

  /// One side of a new connection, with the present contents of the files. It must not outlive this object.
  std::unique_ptr<TlsChannel> NewChannel(bool accepts);

  /// Who is at the other end of an open channel, if its certificate permits it to be `node`: a store needs its own or
  /// that of kAnyStore, and is then known by its id; a client may have any.
  /// Otherwise kWrongTarget, in words that hold on both sides.
  static Result<PeerIdentity> Authenticate(const TlsChannel& channel, NodeId node);
  /// The id under which this process knows a client. Clients choose their own ids; this one also depends on the
  /// certificate's holder and on a secret, so no other holder can take over the client's connection or get its replies.
  NodeId BindClient(NodeId chosen, const PeerIdentity& holder) const;

 private:
  ClusterTls(ClusterTlsOptions options, std::unique_ptr<TlsIdentity> identity);

  ClusterTlsOptions options_;
  std::unique_ptr<TlsIdentity> identity_;
  std::array<unsigned char, 32> secret_{};
};

}  // namespace orrery
