#pragma once

#include <string>

namespace orrery {

/// Writes into `folder`: ca.pem, and certificate.pem with key.pem, signed by it for 127.0.0.1. Each call makes new
/// ones.
void MakeTestCertificates(const std::string& folder);

}  // namespace orrery
