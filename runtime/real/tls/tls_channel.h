#pragma once

#include <span>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/network.h"
#include "runtime/real/tls/tls_identity.h"

namespace orrery {

/// The first byte that a client of TLS sends.
constexpr char kTlsHandshakeByte = 0x16;

/// One side of a TLS connection between nodes, in memory: its owner moves ciphertext to and from the socket. An idle
/// channel holds no buffers. Main stack only; nothing here suspends.
///
/// Errors are final, and may leave an alert in unsent(). kWrongTarget: one side has refused the other, and the message
/// says whose certificate is at fault. kInvalidArgument: the other side is no node. kCorruption: a damaged record.
/// kClosed: the other side has ended the session.
class TlsChannel {
 public:
  /// `files` are named in errors. Both outlive the channel.
  TlsChannel(TlsIdentity& identity, bool accepts, const ClusterTlsOptions& files);
  TlsChannel(const TlsChannel&) = delete;
  TlsChannel& operator=(const TlsChannel&) = delete;

  /// Copies what came from the socket. Requires: `ciphertext` is not empty.
  Status Receive(ByteView ciphertext);
  /// Continues the handshake, then decrypts at most one record. Returns the bytes put into `out`; 0: it needs more
  /// ciphertext. Requires: `out` is not empty.
  Result<size_t> Decrypt(std::span<char> out);
  /// Adds to unsent(). Requires: is_open(), and `plaintext` is not empty.
  Status Encrypt(ByteView plaintext);

  /// What has to go to the socket. Valid until the next non-const call.
  ByteView unsent() const { return ByteView(unsent_).substr(sent_bytes_); }
  void MarkSent(size_t bytes);

  /// The handshake is complete, and nothing has failed.
  bool is_open() const { return open_; }
  /// Whom the other side's verified certificate names. Errors as HolderOf. Requires: is_open().
  Result<PeerIdentity> Holder() const;

 private:
  static const BIO_METHOD* MemoryMethod();
  static int ReadReceived(BIO* bio, char* out, int size);
  static int WriteUnsent(BIO* bio, const char* data, int size);
  /// Ok if the call that returned `result` only needs more ciphertext.
  Status Judge(int result);
  Status ExplainFailure() const;

  TlsIdentity& identity_;
  TlsIdentity::Session session_;
  uint64_t checked_ = 0;  ///< As in TlsIdentity::HasRevoked.
  const ClusterTlsOptions& files_;
  Bytes received_;
  size_t taken_bytes_ = 0;
  Bytes unsent_;
  size_t sent_bytes_ = 0;
  bool heard_ = false;
  bool open_ = false;
};

}  // namespace orrery
