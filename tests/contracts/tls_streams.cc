#include "runtime/real/test_folder.h"
#include "runtime/real/tls/test_certificates.h"
#include "tests/contracts/real_options_of_world.h"

namespace orrery {

void FinishOptions(RealOptions& options) {
  // One pair for all processes: each asks the other for a certificate.
  static const TestFolder folder;
  static const bool made = [] {
    MakeTestCertificates(folder.path());
    return true;
  }();
  static_cast<void>(made);
  options.tls = TlsOptions{.certificate = folder.path() + "/certificate.pem",
                           .key = folder.path() + "/key.pem",
                           .ca = folder.path() + "/ca.pem"};
}

}  // namespace orrery
