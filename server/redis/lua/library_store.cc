#include "server/redis/lua/library_store.h"

#include "server/redis/commands/arguments.h"
#include "server/redis/data/errors.h"
#include "server/redis/lua/script_store.h"
#include "server/redis/lua/sha1.h"

namespace orrery {
namespace {

/// Before the first database, where the sweeper does not look. docs/internals/redis-layout.md describes the rows.
constexpr std::string_view kFunctionStoreRows = "redis/.functions/";

Bytes LibraryRow(ByteView name) {
  return Bytes(kFunctionStoreRows).append("l").append(name);
}

Bytes FunctionRow(ByteView name) {
  return Bytes(kFunctionStoreRows).append("f").append(ToLower(name));
}

Status MalformedFunctionRow(const Bytes& row) {
  return RedisError("ERR invalid record at '" + Printable(row) + "': FUNCTION FLUSH removes it");
}

Result<std::optional<Bytes>> ReadFunctionRow(RedisTransaction& transaction, const Bytes& row) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  return transaction.GetRow(row);
}

Result<RedisLibrary> DecodeLibrary(const Bytes& row, ByteView value) {
  Decoder decoder(value);
  RedisLibrary library{.name = row.substr(LibraryRow("").size()), .code = Bytes(decoder.LengthPrefixed())};
  while (decoder.ok() && !decoder.AtEnd()) {
    lua::Function function{.name = Bytes(decoder.LengthPrefixed()), .flags = decoder.Fixed32()};
    if (decoder.Fixed8() != 0) function.description = decoder.LengthPrefixed();
    if (!lua::IsValidName(function.name)) return MalformedFunctionRow(row);
    PushInSlices(library.functions, std::move(function));
  }
  if (!decoder.ok()) return MalformedFunctionRow(row);
  return library;
}

}  // namespace

Result<std::optional<StoredFunction>> ReadFunction(RedisTransaction& transaction, ByteView name) {
  if (!lua::IsValidName(name)) return std::optional<StoredFunction>();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, ReadFunctionRow(transaction, FunctionRow(name)));
  if (!value) return std::optional<StoredFunction>();
  Decoder decoder(*value);
  StoredFunction function{.name = Bytes(decoder.LengthPrefixed()),
                          .library = Bytes(decoder.LengthPrefixed()),
                          .digest = Bytes(decoder.LengthPrefixed()),
                          .flags = decoder.Fixed32()};
  if (!decoder.ok() || !lua::IsValidName(function.name)) return MalformedFunctionRow(FunctionRow(name));
  return std::optional(std::move(function));
}

Result<std::optional<RedisLibrary>> ReadLibrary(RedisTransaction& transaction, ByteView name) {
  if (!lua::IsValidName(name)) return std::optional<RedisLibrary>();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, ReadFunctionRow(transaction, LibraryRow(name)));
  if (!value) return std::optional<RedisLibrary>();
  ORRERY_ASSIGN_OR_RETURN(RedisLibrary library, DecodeLibrary(LibraryRow(name), *value));
  return std::optional(std::move(library));
}

Result<std::vector<RedisLibrary>> ReadLibraries(RedisTransaction& transaction) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows,
                          transaction.Scan({.begin = LibraryRow(""), .end = LibraryRow("\xff")}));
  const TrashOnExit free_rows(transaction.trash(), rows);
  std::vector<RedisLibrary> libraries;
  for (KeyValue& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(RedisLibrary library, DecodeLibrary(row.key, std::exchange(row.value, {})));
    CountWork(WorkOfBytes(library.code.size()));
    PushInSlices(libraries, std::move(library));
  }
  return libraries;
}

Status WriteLibrary(RedisTransaction& transaction, const RedisLibrary& library) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  const Bytes digest = lua::Sha1Hex(library.code);
  Bytes whole;
  Encoder(whole).LengthPrefixed(library.code);
  for (const lua::Function& function : library.functions) {
    Encoder(whole).LengthPrefixed(function.name).Fixed32(function.flags).Fixed8(function.description ? 1 : 0);
    if (function.description) Encoder(whole).LengthPrefixed(*function.description);
    ORRERY_ASSIGN_OR_RETURN(const std::optional<StoredFunction> other, ReadFunction(transaction, function.name));
    if (other) return RedisError("ERR Function " + function.name + " already exists");
    Bytes value;
    Encoder(value)
        .LengthPrefixed(function.name)
        .LengthPrefixed(library.name)
        .LengthPrefixed(digest)
        .Fixed32(function.flags);
    ORRERY_RETURN_IF_ERROR(transaction.PutRow(FunctionRow(function.name), std::move(value)));
  }
  return transaction.PutRow(LibraryRow(library.name), std::move(whole));
}

Status EraseLibrary(RedisTransaction& transaction, const RedisLibrary& library) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  for (const lua::Function& function : library.functions) {
    ORRERY_RETURN_IF_ERROR(transaction.EraseRow(FunctionRow(function.name)));
  }
  return transaction.EraseRow(LibraryRow(library.name));
}

Status EraseLibraries(RedisTransaction& transaction) {
  return EraseCodeRows(transaction, kFunctionStoreRows);
}

}  // namespace orrery
