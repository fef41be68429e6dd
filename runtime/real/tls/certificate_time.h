#pragma once

#include <openssl/x509.h>

#include <ctime>
#include <string>

#include "runtime/base/status.h"
#include "runtime/base/utc_text.h"

namespace orrery {

/// Formats a certificate's time, such as "2031-05-01 12:00:00 UTC".
inline std::string CertificateTimeText(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? UtcText(parts) : "a malformed date";
}

/// By this machine's wall clock. kInvalidArgument gives the date, and continues "the certificate ".
inline Status CheckValidNow(const X509& certificate) {
  const ASN1_TIME* begin = X509_get0_notBefore(&certificate);
  const ASN1_TIME* end = X509_get0_notAfter(&certificate);
  if (X509_cmp_current_time(end) <= 0) {
    return Status(StatusCode::kInvalidArgument, "has expired at " + CertificateTimeText(end));
  }
  if (X509_cmp_current_time(begin) >= 0) {
    return Status(StatusCode::kInvalidArgument, "is not yet valid: it begins at " + CertificateTimeText(begin));
  }
  return Status::Ok();
}

}  // namespace orrery
