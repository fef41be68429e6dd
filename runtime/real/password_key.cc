#include "runtime/real/password_key.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "runtime/base/assert.h"

namespace orrery {

Bytes DerivePasswordKey(ByteView password, ByteView salt, uint32_t iterations) {
  Bytes key(SHA256_DIGEST_LENGTH, '\0');
  const int derived = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                                        reinterpret_cast<const unsigned char*>(salt.data()),
                                        static_cast<int>(salt.size()), static_cast<int>(iterations), EVP_sha256(),
                                        static_cast<int>(key.size()), reinterpret_cast<unsigned char*>(key.data()));
  ORRERY_ASSERT(derived == 1);
  return key;
}

}  // namespace orrery
