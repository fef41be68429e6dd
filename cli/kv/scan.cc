#include "cli/kv/scan.h"

#include <algorithm>

namespace orrery::cli {
namespace {

/// A transaction's pages are not bounded in bytes.
constexpr uint64_t kTxnPagePairs = 64;

/// One pair more than is wanted tells whether there are more.
Result<ScanResponse> ScanPage(Transaction& transaction, const ScanRequest& range, Deadline deadline) {
  const TxnRange wanted{.begin = range.start,
                        .end = range.end,
                        .limit = range.limit + 1,
                        .reverse = range.reverse,
                        .keys_only = range.keys_only};
  ScanResponse page;
  ORRERY_ASSIGN_OR_RETURN(page.pairs, transaction.Scan(wanted, deadline));
  page.more = page.pairs.size() > range.limit;
  if (page.more) page.pairs.pop_back();
  return page;
}

}  // namespace

Result<bool> ScanRange(Session& session, ScanRequest range, std::optional<uint64_t> limit,
                       FunctionRef<Status(const KeyValue&)> row, Transaction* transaction) {
  uint64_t left = limit.value_or(UINT64_MAX);
  while (true) {
    range.limit =
        static_cast<uint32_t>(std::min<uint64_t>(left, transaction == nullptr ? kScanPairsMax : kTxnPagePairs));
    ORRERY_ASSIGN_OR_RETURN(const ScanResponse page, transaction == nullptr
                                                         ? session.kv.Scan(range, session.deadline())
                                                         : ScanPage(*transaction, range, session.deadline()));
    for (const KeyValue& pair : page.pairs) ORRERY_RETURN_IF_ERROR(row(pair));
    if (!page.more) return false;
    ORRERY_ASSERT(!page.pairs.empty() && page.pairs.size() <= left);
    left -= page.pairs.size();
    if (left == 0) return true;
    const Bytes& last = page.pairs.back().key;
    if (range.reverse) {
      range.end = last;
    } else {
      range.start = last + '\0';
    }
  }
}

std::string DescribeTtl(const TimeToLive& ttl) {
  return ttl.seconds == 0 ? "never expires" : std::to_string(ttl.seconds);
}

ScanRequest PrefixRange(const Bytes& prefix) {
  ScanRequest range{.start = prefix};
  Bytes end = prefix;
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return range;
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  range.end = std::move(end);
  return range;
}

}  // namespace orrery::cli
