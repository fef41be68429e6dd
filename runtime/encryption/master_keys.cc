#include "runtime/encryption/master_keys.h"

#include <fmt/core.h>

#include "runtime/base/hex.h"

namespace orrery::encryption {
namespace {

constexpr ByteView kRecordMagic = "ORRERYKY";
constexpr uint8_t kRecordVersion = 1;
constexpr size_t kRecordHeadBytes = kRecordMagic.size() + 1 + 2 * Key::kIdBytes;
constexpr size_t kSealedKeyBytes = Key::kBytes + Key::kSealBytes;
constexpr size_t kRecordChecksumBytes = 4;

Status DamagedRecord() {
  return {StatusCode::kCorruption, fmt::format("the file {} is damaged: nothing can be decrypted", kKeyRecordName)};
}

}  // namespace

Result<std::vector<Key>> ParseMasterKeys(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  constexpr std::string_view kBlanks = " \t\r";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<Key> keys;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = text.find_first_of("\r\n");
    std::string_view line = text.substr(0, end);
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(text.size(), 1));
    line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
    line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
    if (line.empty() || line.starts_with('#')) continue;
    const std::optional<Bytes> key = FromHex(line);
    if (!key || key->size() != Key::kBytes) {
      return Status(
          StatusCode::kInvalidArgument,
          fmt::format("line {} is not a key of 64 hexadecimal digits; `openssl rand -hex 32` makes one", number));
    }
    keys.emplace_back(*key);
  }
  if (keys.empty()) return Status(StatusCode::kInvalidArgument, "there is no key; `openssl rand -hex 32` makes one");
  return keys;
}

Bytes WrapDataKey(const Key& data_key, const Options& options) {
  const Key& master = options.master_keys.at(0);
  Bytes record;
  Encoder(record).Raw(kRecordMagic).Fixed8(kRecordVersion).Raw(master.Id()).Raw(data_key.Id());
  record += master.Seal(data_key.bytes(), record, options.entropy);
  Encoder(record).Fixed32(Crc32c(record));
  return record;
}

Result<KeyIds> ReadKeyIds(ByteView record) {
  if (record.size() < kRecordHeadBytes || !record.starts_with(kRecordMagic)) return DamagedRecord();
  const ByteView body = record.substr(0, record.size() - kRecordChecksumBytes);
  if (Decoder(record.substr(body.size())).Fixed32() != Crc32c(body)) return DamagedRecord();
  Decoder in(body.substr(kRecordMagic.size()));
  if (const uint8_t version = in.Fixed8(); version != kRecordVersion) {
    return Status(StatusCode::kVersionMismatch, fmt::format("the file {} has format {}, and this release reads {}",
                                                            kKeyRecordName, version, kRecordVersion));
  }
  KeyIds ids{.master = Bytes(in.Raw(Key::kIdBytes)), .data = Bytes(in.Raw(Key::kIdBytes))};
  if (in.remaining() != kSealedKeyBytes) return DamagedRecord();
  return ids;
}

Result<Key> UnwrapDataKey(ByteView record, const Options& options) {
  ORRERY_ASSIGN_OR_RETURN(const KeyIds ids, ReadKeyIds(record));
  std::string given;
  for (const Key& master : options.master_keys) {
    if (master.Id() != ids.master) {
      given += (given.empty() ? "" : ", ") + Hex(master.Id());
      continue;
    }
    const std::optional<Bytes> key =
        master.Unseal(record.substr(kRecordHeadBytes, kSealedKeyBytes), record.substr(0, kRecordHeadBytes));
    if (!key) return DamagedRecord();
    return Key(*key);
  }
  return Status(StatusCode::kWrongTarget,
                fmt::format("the data is encrypted with master key {}, but {} (docs/operate/encryption.md)",
                            Hex(ids.master), given.empty() ? "no key was given" : "the keys given are " + given));
}

}  // namespace orrery::encryption
