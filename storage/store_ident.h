#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

class Disk;

/// Whose data directory this is: a small file written durably before anything else. Only `format` ever changes.
struct StoreIdent {
  std::string cluster;  ///< Cluster id. Up to 255 bytes, not empty.
  StoreId store;
  Incarnation incarnation;
  uint32_t format = 1;  ///< The cluster version that a program must support to open the directory.

  friend bool operator==(const StoreIdent&, const StoreIdent&) = default;
};

constexpr uint32_t kStoreFormatMax = 5;
constexpr char kStoreIdentFile[] = "IDENT";

/// kVersionMismatch unless it is from 1 to `format_max`.
Status CheckStoreFormat(uint32_t format, uint32_t format_max);

Bytes EncodeStoreIdent(const StoreIdent& ident);
/// kCorruption, kVersionMismatch (a newer format).
Result<StoreIdent> DecodeStoreIdent(ByteView bytes);

/// Empty if there is no identity file. kCorruption if it is rotten. Blocking, like every use of Disk.
Result<std::optional<StoreIdent>> ReadStoreIdent(Disk& disk);
/// Writes it durably. kAlreadyExists if there is one, whatever it says. Blocking.
Status WriteStoreIdent(Disk& disk, const StoreIdent& ident);
/// kWrongTarget, naming both, if `found` is another cluster, store or incarnation than `expected`. An invalid
/// (zero) incarnation in `expected` matches any.
Status CheckStoreIdent(const StoreIdent& found, const StoreIdent& expected);

}  // namespace orrery
