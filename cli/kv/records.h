#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cli/common/text_input.h"
#include "cli/kv/csv_parser.h"
#include "runtime/base/bytes.h"

namespace orrery::cli {

/// How records stand in a text.
struct RecordFormat {
  /// "paragraphs": separated by blank lines; the key is the text after "<key_field>: ", the value the whole paragraph,
  /// its lines ended by LF. "tsv": key, tab, value; one a line. "csv": key and value, as spreadsheets save
  /// them. "json": one object a line, as `kv scan -o json` prints
  /// them: the only one that holds any bytes.
  std::string name = "paragraphs";
  std::string key_field = "Package";
  std::string prefix;       ///< Put in front of every key.
  uint64_t skip_lines = 0;  ///< Lines before the records: a title, a header.
  bool quoted = false;      ///< tsv: fields may be in double quotes, as spreadsheets write them.
  bool trim = false;        ///< tsv, csv: blanks around keys and values are dropped.
  char delimiter = 0;       ///< csv. 0: as the first line shows.
};

/// The format that the extension of a regular file stands for, unless the file can be read as `paragraphs`, which
/// describes that default. Suspends.
std::string FormatOfFile(const std::string& path, const RecordFormat& paragraphs, Scheduler& scheduler);

struct Record {
  Bytes key;
  Bytes value;
  bool operator==(const Record&) const = default;
};

/// The records of a text, one at a time.
class RecordReader {
 public:
  /// Both outlive the reader.
  RecordReader(TextInput& input, const RecordFormat& format) : input_(input), format_(format) {}

  /// The next one; nullopt at the end. kInvalidArgument names the line. Suspends.
  Result<std::optional<Record>> Next();
  /// The text says of itself that a limit has cut it short.
  bool cut() const { return cut_; }
  /// What was read literally but may be meant otherwise, and the first line where it was seen.
  const std::map<std::string_view, uint64_t>& warnings() const { return warnings_; }

 private:
  Result<std::optional<Record>> NextParagraph();
  Result<std::optional<Record>> NextTabSeparated();
  Result<std::optional<Record>> NextCommaSeparated();
  Result<std::vector<Bytes>> ReadCsvRow(std::string_view line);
  Record Tidy(Record record);
  Result<std::optional<Record>> NextJson();
  Result<std::optional<std::string_view>> NextFilledLine();
  Result<Record> SplitLiteral(std::string_view line);
  Result<Record> SplitQuoted(std::string_view line);
  Result<Bytes> TakeQuotedField(std::string_view& rest);

  TextInput& input_;
  const RecordFormat& format_;
  std::optional<CsvParser> csv_;
  bool cut_ = false;
  uint64_t first_line_ = 0;  ///< Of the record being read.
  std::map<std::string_view, uint64_t> warnings_;
};

}  // namespace orrery::cli
