#include "runtime/real/tls/certificate_watch.h"

#include "runtime/base/metrics.h"
#include "runtime/base/utc_text.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/real/tls/tls_identity.h"

namespace orrery {

CertificateWatch::CertificateWatch(Scheduler& scheduler, Log& log)
    : scheduler_(scheduler), log_(log), timer_(scheduler, [this] { Warn(); }) {}

void CertificateWatch::Add(TlsIdentity& identity) {
  identities_.push_back(&identity);
  timer_.Arm(scheduler_.now());
}

std::map<std::string, uint64_t> CertificateWatch::Expiries(bool only_near) const {
  std::map<std::string, uint64_t> by_file;
  for (TlsIdentity* identity : identities_) {
    for (const TlsIdentity::Expiry& expiry : identity->Expiries()) {
      if (expiry.is_near || !only_near) by_file[expiry.file] = expiry.at_seconds;
    }
  }
  return by_file;
}

void CertificateWatch::Warn() {
  const std::map<std::string, uint64_t> near = Expiries(true);
  for (const auto& [file, at_seconds] : near) {
    ORRERY_LOG(log_, LogLevel::kWarn, "tls", "a certificate in {} expires at {}: renew it", file,
               UtcText(at_seconds * 1000));
  }
  timer_.Arm(scheduler_.now() + hours(near.empty() ? 1 : 24));
}

void CertificateWatch::WriteMetrics(MetricsText& text) const {
  if (identities_.empty()) return;
  text.Gauge("orrery_certificate_expiry_timestamp_seconds", "When the first certificate in the file expires.");
  for (const auto& [file, at_seconds] : Scheduler::CallOnMainStack([this] { return Expiries(false); })) {
    text.Add(at_seconds, {{"file", file}});
  }
}

}  // namespace orrery
