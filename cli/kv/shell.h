#pragma once

#include "cli/common/session.h"

namespace orrery::cli {

/// Reads commands from standard input, one a line: get, put, del, cas, scan, members, status, help, quit, and
/// transactions (shell_transaction.h).
/// Commands that fail are explained and the shell goes on. Ends with the input; unless that is a terminal, returns how
/// many have failed, as the first one did, or kInvalidArgument if it ends inside a transaction.
Status RunShell(Session& session);

/// kInvalidArgument unless there are `low` to `high` words, the command's own included.
Status NeedWords(const std::vector<std::string>& words, size_t low, size_t high);
/// How many rows `scan PREFIX LIMIT` may print. kInvalidArgument for a limit that is none.
Result<uint64_t> ScanLimit(const std::vector<std::string>& words);

/// A line as words: separated by blanks; "..." keeps blanks, \" and \\ inside it stand for themselves, \xNN for a byte.
/// kInvalidArgument for a quotation without an end.
Result<std::vector<std::string>> SplitWords(std::string_view line);

}  // namespace orrery::cli
