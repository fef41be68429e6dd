#include "runtime/encryption/cipher.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <memory>

#include "runtime/base/assert.h"

namespace orrery::encryption {
namespace {

constexpr int kTagBytes = Key::kSealBytes - Key::kSaltBytes;
/// OpenSSL counts in int.
constexpr size_t kStepBytesMax = size_t{1} << 30;
/// Each sealing key is used once.
constexpr std::array<char, Key::kBlockBytes> kZeroBlock = {};

/// Looking an algorithm up takes as long as encrypting a block of a table.
struct Algorithms {
  const EVP_CIPHER* ctr = EVP_CIPHER_fetch(nullptr, "AES-256-CTR", nullptr);
  const EVP_CIPHER* gcm = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  const EVP_CIPHER* block = EVP_CIPHER_fetch(nullptr, "AES-256-ECB", nullptr);
};

const Algorithms& Loaded() {
  static const Algorithms algorithms;
  return algorithms;
}

const unsigned char* Unsigned(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

void Require(int result) {
  ORRERY_ASSERT_THAT(result == 1, "OpenSSL has failed");
}

/// One message on its way through a cipher.
class Pass {
 public:
  Pass(const EVP_CIPHER* cipher, const Key& key, const char* iv, bool encrypts) {
    ORRERY_ASSERT_THAT(cipher != nullptr && context_ != nullptr, "OpenSSL lacks AES-256");
    Require(EVP_CipherInit_ex2(get(), cipher, Unsigned(key.bytes().data()), Unsigned(iv), encrypts ? 1 : 0, nullptr));
  }

  EVP_CIPHER_CTX* get() { return context_.get(); }

  /// Without `out`, GCM only authenticates `in`.
  void Feed(ByteView in, char* out) {
    for (size_t done = 0; done < in.size(); done += kStepBytesMax) {
      int written = 0;
      Require(EVP_CipherUpdate(get(), out == nullptr ? nullptr : reinterpret_cast<unsigned char*>(out + done), &written,
                               Unsigned(in.data() + done),
                               static_cast<int>(std::min(in.size() - done, kStepBytesMax))));
    }
  }

  bool Finish() {
    std::array<unsigned char, Key::kBlockBytes> nothing{};
    int written = 0;
    return EVP_CipherFinal_ex(get(), nothing.data(), &written) == 1;
  }

 private:
  std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> context_{EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free};
};

}  // namespace

void LoadAlgorithms() {
  Loaded();
  Key(Bytes(Key::kBytes, '\0')).Id();
}

Bytes Draw(const Entropy& entropy, size_t bytes) {
  Bytes drawn(bytes, '\0');
  entropy(drawn);
  return drawn;
}

Key::Key(ByteView bytes) : bytes_() {
  ORRERY_ASSERT(bytes.size() == kBytes);
  bytes.copy(bytes_.data(), kBytes);
}

Key::~Key() {
  OPENSSL_cleanse(bytes_.data(), kBytes);
}

Key Key::Derive(std::string_view purpose, ByteView salt) const {
  Bytes message;
  Encoder(message).LengthPrefixed(purpose).Raw(salt);
  Key derived = *this;
  const unsigned char* const made = HMAC(EVP_sha256(), bytes_.data(), kBytes, Unsigned(message.data()), message.size(),
                                         reinterpret_cast<unsigned char*>(derived.bytes_.data()), nullptr);
  Require(made == nullptr ? 0 : 1);
  return derived;
}

Bytes Key::Id() const {
  return Bytes(Derive("id").bytes().substr(0, kIdBytes));
}

void Key::ApplyKeystream(uint64_t offset, ByteView in, char* out) const {
  std::array<char, kBlockBytes> counter = {};
  for (uint64_t block = offset / kBlockBytes, at = kBlockBytes; block != 0; block >>= 8) {
    counter.at(--at) = static_cast<char>(block);
  }
  Pass pass(Loaded().ctr, *this, counter.data(), true);
  pass.Feed({kZeroBlock.data(), offset % kBlockBytes}, counter.data());
  pass.Feed(in, out);
}

Bytes Key::Seal(ByteView content, ByteView context, const Entropy& entropy) const {
  Bytes sealed = Draw(entropy, kSaltBytes);
  Pass pass(Loaded().gcm, Derive("seal", sealed), kZeroBlock.data(), true);
  sealed.resize(content.size() + kSealBytes);
  pass.Feed(context, nullptr);
  pass.Feed(content, sealed.data() + kSaltBytes);
  Require(pass.Finish() ? 1 : 0);
  Require(EVP_CIPHER_CTX_ctrl(pass.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, &sealed[sealed.size() - kTagBytes]));
  return sealed;
}

std::optional<Bytes> Key::Unseal(ByteView sealed, ByteView context) const {
  if (sealed.size() < kSealBytes) return std::nullopt;
  Pass pass(Loaded().gcm, Derive("seal", sealed.substr(0, kSaltBytes)), kZeroBlock.data(), false);
  Bytes content(sealed.size() - kSealBytes, '\0');
  Bytes tag(sealed.substr(sealed.size() - kTagBytes));
  pass.Feed(context, nullptr);
  pass.Feed(sealed.substr(kSaltBytes, content.size()), content.data());
  Require(EVP_CIPHER_CTX_ctrl(pass.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()));
  return pass.Finish() ? std::optional(std::move(content)) : std::nullopt;
}

Bytes Key::Permute(ByteView block, bool forward) const {
  ORRERY_ASSERT(block.size() == kBlockBytes);
  Pass pass(Loaded().block, *this, nullptr, forward);
  Require(EVP_CIPHER_CTX_set_padding(pass.get(), 0));
  Bytes out(kBlockBytes, '\0');
  pass.Feed(block, out.data());
  return out;
}

}  // namespace orrery::encryption
