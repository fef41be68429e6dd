#pragma once

#include <cstdint>
#include <memory>

#include "runtime/real/net/rate_limit.h"
#include "runtime/real/real_options.h"
#include "runtime/real/tls/tls_identity.h"
#include "runtime/stream.h"

namespace orrery {

/// TLS on the streams of another transport, at the addresses that the options name: who reads and writes there does not
/// notice. Owned by the process.
class TlsTransport final : public StreamTransport {
 public:
  enum class Side : uint8_t {
    kDials,
    kAccepts,
    kAcceptsAnonymous,  ///< As TlsOptions::optional_at.
  };

  /// All of them outlive it. kInvalidArgument names a file that cannot be used.
  static Result<std::unique_ptr<TlsTransport>> Open(const TlsOptions& options, StreamTransport& below, Clock& clock,
                                                    Log& log);

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override;
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;

  /// Begins with a handshake, as soon as somebody reads or writes.
  std::unique_ptr<Stream> Wrap(std::unique_ptr<Stream> below, Side side);
  /// Says in the log why a connection came to nothing; not too often.
  void Tell(std::string_view why);
  Clock& clock() { return clock_; }
  TlsIdentity& identity() { return *identity_; }

 private:
  TlsTransport(const TlsOptions& options, StreamTransport& below, Clock& clock, Log& log,
               std::unique_ptr<TlsIdentity> identity)
      : options_(options), below_(below), clock_(clock), log_(log), identity_(std::move(identity)) {}
  bool Covers(std::string_view address) const;

  TlsOptions options_;
  StreamTransport& below_;
  Clock& clock_;
  Log& log_;
  std::unique_ptr<TlsIdentity> identity_;
  RateLimit lines_{seconds(1)};
};

}  // namespace orrery
