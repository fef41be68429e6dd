#include "api/keys/txn_value.h"

#include "api/limits.h"

namespace orrery {

Status ValidateTxnValue(ByteView key, ByteView value) {
  const size_t limit = kValueBytesMax + (key.starts_with(kRecordPrefix) ? kRecordBytesMax : 0);
  if (value.size() <= limit) return Status::Ok();
  return Status(StatusCode::kTooLarge, "the value of key " + Printable(key) + " has " + std::to_string(value.size()) +
                                           " bytes, allowed are " + std::to_string(limit));
}

}  // namespace orrery
