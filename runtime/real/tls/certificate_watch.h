#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "runtime/fiber/timer.h"

namespace orrery {

class Log;
class MetricsText;
class TlsIdentity;

/// Reports when a process's certificates expire, as a metric, and in the log once a day as the date comes near. Nothing
/// here suspends.
class CertificateWatch {
 public:
  /// Both outlive it.
  CertificateWatch(Scheduler& scheduler, Log& log);

  /// `identity` outlives every later call and turn of the loop.
  void Add(TlsIdentity& identity);
  void WriteMetrics(MetricsText& text) const;

 private:
  /// Seconds since 1970, by file.
  std::map<std::string, uint64_t> Expiries(bool only_near) const;
  void Warn();

  Scheduler& scheduler_;
  Log& log_;
  std::vector<TlsIdentity*> identities_;
  Timer timer_;
};

}  // namespace orrery
