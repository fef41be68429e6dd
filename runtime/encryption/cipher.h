#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "runtime/base/bytes.h"

/// The primitives of encryption at rest, from OpenSSL. Nothing here blocks, suspends or fails, and any thread may call.
namespace orrery::encryption {

/// Fills its argument with bytes that nobody can predict. Random is unfit for that outside of simulations.
using Entropy = std::function<void(std::span<char>)>;

/// Loads OpenSSL's algorithms, which reads its configuration. The first use of a Key does so otherwise.
void LoadAlgorithms();

Bytes Draw(const Entropy& entropy, size_t bytes);

/// A secret 256-bit key, with the ciphers and key derivation that use it.
class Key {
 public:
  static constexpr size_t kBytes = 32;
  static constexpr size_t kIdBytes = 8;
  static constexpr size_t kSaltBytes = 32;
  static constexpr size_t kBlockBytes = 16;
  /// What Seal adds: a salt and a tag.
  static constexpr size_t kSealBytes = kSaltBytes + 16;

  /// Requires: `bytes` has kBytes.
  explicit Key(ByteView bytes);
  Key(const Key&) = default;
  Key& operator=(const Key&) = default;
  /// Overwrites the memory.
  ~Key();

  ByteView bytes() const { return {bytes_.data(), bytes_.size()}; }
  /// An independent key for each purpose and salt: HMAC-SHA256.
  Key Derive(std::string_view purpose, ByteView salt = {}) const;
  /// kIdBytes that name the key in public.
  Bytes Id() const;

  /// Writes `in` XOR the AES-256-CTR keystream at `offset` to `out`, which may be the same memory. It encrypts and
  /// decrypts. A key must never encrypt two contents at one offset.
  void ApplyKeystream(uint64_t offset, ByteView in, char* out) const;
  /// AES-256-GCM under a key derived from a new salt. `context` is authenticated, and not stored.
  Bytes Seal(ByteView content, ByteView context, const Entropy& entropy) const;
  /// Nullopt if the key, the context or any byte differs.
  std::optional<Bytes> Unseal(ByteView sealed, ByteView context) const;
  /// AES-256 of one block, or its inverse. Requires: `block` has kBlockBytes.
  Bytes Permute(ByteView block, bool forward) const;

 private:
  std::array<char, kBytes> bytes_;
};

}  // namespace orrery::encryption
