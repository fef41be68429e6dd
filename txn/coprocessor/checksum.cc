#include "txn/coprocessor/checksum.h"

#include "api/pair_checksum.h"
#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {

Result<Bytes> Checksum(const tipb::ChecksumRequest& request, const OpenPairs& open) {
  if (request.algorithm() != 0) return Unsupported("a checksum other than Crc64_Xor");
  if (!request.rule().empty()) return Unsupported("a checksum with a rewrite rule");
  const std::unique_ptr<PairSource> pairs = open(false);
  PairChecksum sum;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<StoredPair> pair, pairs->Next());
    if (!pair) break;
    YieldAfterWork(WorkOfBytes(pair->value.size()));
    sum.Add(pair->key, pair->value);
  }
  tipb::ChecksumResponse response;
  sum.WriteTo(response);
  return response.SerializeAsString();
}

}  // namespace orrery::cop
