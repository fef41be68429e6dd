#pragma once

#include <openssl/ssl.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/real/real_options.h"

namespace orrery {

class Clock;
class Log;

/// The certificates of a process, and the revocation lists in its CA's file. Read at the start, and again when their
/// files change; files that cannot be used are told to the log, and those before them stay in use until a retry
/// succeeds (at most one a second).
class TlsIdentity {
 public:
  /// Adjusts and checks each context that has been read; an error means that the files cannot be used. May be empty.
  using Finish = std::function<Status(SSL_CTX&)>;

  /// kInvalidArgument names the file.
  static Result<std::unique_ptr<TlsIdentity>> Load(const TlsOptions& options, Clock& clock, Log& log,
                                                   Finish finish = {});
  /// Whether Load would succeed.
  static Status Check(const TlsOptions& options, const Finish& finish) { return Read(options, finish).status(); }

  using Session = std::unique_ptr<SSL, decltype(&SSL_free)>;
  /// One side of a new connection.
  Session NewSession(bool accepts);
  /// Whether a revocation list that was read after `checked` names a certificate of the session's other side. Updates
  /// `checked`, which begins as 0. Requires: the handshake is complete.
  bool HasRevoked(const SSL& session, uint64_t& checked);

  struct Expiry {
    std::string file;
    uint64_t at_seconds = 0;  ///< Since 1970.
    bool is_near = false;     ///< Within 30 days, and within the last third of its validity.
  };
  /// For the certificate's file and the CA's: the first of its certificates to expire.
  std::vector<Expiry> Expiries();

 private:
  using Context = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;
  /// Tells one state of a file from another.
  struct Stamp {
    int64_t changed_nanos = 0;
    int64_t size = 0;
    uint64_t inode = 0;
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  using Stamps = std::array<Stamp, 3>;

  TlsIdentity(const TlsOptions& options, Clock& clock, Log& log, Context context, const Stamps& stamps, Finish finish)
      : options_(options),
        finish_(std::move(finish)),
        clock_(clock),
        log_(log),
        context_(std::move(context)),
        stamps_(stamps) {}

  static Result<Context> Read(const TlsOptions& options, const Finish& finish);
  static Stamps Look(const TlsOptions& options);
  void Refresh();

  TlsOptions options_;
  Finish finish_;
  Clock& clock_;
  Log& log_;
  Context context_;
  Stamps stamps_;
  bool reload_failed_ = false;  ///< The cause may go away without a change of the files.
  Instant looked_ = Instant::Min();
  uint64_t loads_ = 1;
};

}  // namespace orrery
