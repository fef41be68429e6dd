#include "cli/kv/records.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <string_view>

#include "api/limits.h"
#include "cli/common/json_bytes.h"

namespace orrery::cli {
namespace {

Status BadLine(uint64_t line, std::string_view why) {
  return Status(StatusCode::kInvalidArgument, "line " + std::to_string(line) + ": " + std::string(why));
}

constexpr std::string_view kMixedLineEnds =
    "a CR inside the line seems to end a record: use one kind of line end, or --format json for such data";

/// Also no-break spaces, which text copied from a page has.
std::string_view WithoutBlanks(std::string_view text) {
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view blank : {" ", "\t", "\xc2\xa0"}) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

bool SameFieldName(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](unsigned char x, unsigned char y) { return std::tolower(x) == std::tolower(y); });
}

/// The value, if `line` is the field `name`.
std::optional<std::string_view> ParagraphField(std::string_view line, std::string_view name) {
  if (!SameFieldName(line.substr(0, name.size()), name)) return std::nullopt;
  const std::string_view rest = WithoutBlanks(line.substr(name.size()));
  return rest.starts_with(':') ? std::optional(WithoutBlanks(rest.substr(1))) : std::nullopt;
}

bool HidesFieldBehindCr(std::string_view line, std::string_view name) {
  for (size_t at = line.find('\r'); at != std::string_view::npos; at = line.find('\r', at + 1)) {
    if (ParagraphField(line.substr(at + 1), name)) return true;
  }
  return false;
}

/// The library alone would stop at a zero byte, and keep the last of two members with one name.
Result<nlohmann::json> ParseRecordObject(std::string_view line) {
  std::set<std::string> names;
  std::optional<std::string> repeated;
  const auto note = [&](int depth, nlohmann::json::parse_event_t event, const nlohmann::json& parsed) {
    const bool is_name = depth == 1 && event == nlohmann::json::parse_event_t::key;
    if (is_name && !names.insert(parsed.get<std::string>()).second) repeated = parsed.get<std::string>();
    return true;
  };
  nlohmann::json object = nlohmann::json::parse(line, note, false);
  if (repeated) return Status(StatusCode::kInvalidArgument, "\"" + Printable(*repeated) + "\" appears twice");
  if (object.is_object() && line.find('\0') == std::string_view::npos) return object;
  std::string why = "not a JSON object";
  if (line.starts_with('[') || line == "{") why += ": each line must hold one whole record, as `jq -c` prints them";
  if (!IsUtf8(line)) why += ": it is not UTF-8";
  return Status(StatusCode::kInvalidArgument, std::move(why));
}

}  // namespace

std::string FormatOfFile(const std::string& path, const RecordFormat& paragraphs, Scheduler& scheduler) {
  constexpr std::pair<std::string_view, const char*> kExtensions[] = {
      {".csv", "csv"}, {".tsv", "tsv"}, {".tab", "tsv"}, {".json", "json"}, {".jsonl", "json"}, {".ndjson", "json"}};
  const std::string extension = std::filesystem::path(path).extension();
  const auto* named =
      std::ranges::find_if(kExtensions, [&](const auto& each) { return SameFieldName(each.first, extension); });
  if (std::error_code ignored; named == std::end(kExtensions) || !std::filesystem::is_regular_file(path, ignored)) {
    return paragraphs.name;
  }
  Result<TextInput> input = TextInput::Open(path, scheduler);
  if (!input.ok()) return paragraphs.name;
  for (RecordReader reader(*input, paragraphs);;) {
    const Result<std::optional<Record>> record = reader.Next();
    if (!record.ok()) return named->second;
    if (!record->has_value()) return paragraphs.name;
  }
}

Result<std::optional<Record>> RecordReader::Next() {
  ORRERY_ASSIGN_OR_RETURN(std::optional<Record> record, format_.name == "tsv"    ? NextTabSeparated()
                                                        : format_.name == "csv"  ? NextCommaSeparated()
                                                        : format_.name == "json" ? NextJson()
                                                                                 : NextParagraph());
  if (!record) return record;
  record->key.insert(0, format_.prefix);
  if (record->key.empty()) return BadLine(first_line_, "the key is empty");
  for (const Status& valid : {ValidateKey(record->key), ValidateValue(record->value)}) {
    if (valid.ok()) continue;
    return Status(valid.code(), valid.reason(),
                  "key " + Printable(record->key) + ": " + std::string(valid.message()) + " (line " +
                      std::to_string(first_line_) + ")");
  }
  return record;
}

/// The line at which the next record begins.
Result<std::optional<std::string_view>> RecordReader::NextFilledLine() {
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, input_.NextLine());
    first_line_ = input_.line_number();
    if (!line || (first_line_ > format_.skip_lines && !WithoutBlanks(*line).empty())) return line;
  }
}

Result<std::optional<Record>> RecordReader::NextParagraph() {
  const std::string& field = format_.key_field;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<std::string_view> line, NextFilledLine());
    if (!line) return std::optional<Record>();
    Record record;
    bool only_comments = true;
    while (line && !WithoutBlanks(*line).empty()) {
      const uint64_t number = input_.line_number();
      if (HidesFieldBehindCr(*line, field)) return BadLine(number, kMixedLineEnds);
      if (const std::optional<std::string_view> key = ParagraphField(*line, field)) {
        if (!record.key.empty()) return BadLine(number, "a second field \"" + field + "\": is an empty line missing?");
        if (key->empty()) return BadLine(number, "the key is empty");
        if (key->find('\r') != std::string_view::npos) return BadLine(number, kMixedLineEnds);
        record.key = *key;
      }
      only_comments &= line->starts_with('#');
      record.value.append(*line).push_back('\n');
      if (record.value.size() > TextInput::kLineBytesMax) return BadLine(first_line_, "the paragraph has no end");
      ORRERY_ASSIGN_OR_RETURN(line, input_.NextLine());
    }
    if (!record.key.empty()) return std::optional(std::move(record));
    if (!only_comments) return BadLine(first_line_, "the paragraph has no field \"" + field + "\"");
  }
}

Result<std::optional<Record>> RecordReader::NextTabSeparated() {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, NextFilledLine());
  if (!line) return std::optional<Record>();
  ORRERY_ASSIGN_OR_RETURN(Record record, format_.quoted ? SplitQuoted(*line) : SplitLiteral(*line));
  return std::optional(Tidy(std::move(record)));
}

Result<std::optional<Record>> RecordReader::NextCommaSeparated() {
  constexpr std::string_view kDelimiterHint = "sep=";  // Excel reads and writes it as a first line.
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, NextFilledLine());
    if (!line) return std::optional<Record>();
    const bool is_hint = !csv_ && line->starts_with(kDelimiterHint) && line->size() == kDelimiterHint.size() + 1;
    if (!csv_)
      csv_.emplace(format_.delimiter != 0 ? format_.delimiter : is_hint ? line->back() : GuessCsvDelimiter(*line));
    if (is_hint) continue;
    ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> row, ReadCsvRow(*line));
    // Spreadsheets pad every row to the widest one, and keep empty rows.
    const auto is_empty = [](const Bytes& field) { return field.empty(); };
    if (std::ranges::all_of(row, is_empty)) continue;
    if (row.size() < 2) return BadLine(first_line_, "no delimiter between key and value; see --delimiter");
    if (!std::all_of(row.begin() + 2, row.end(), is_empty)) return BadLine(first_line_, "more than a key and a value");
    if (!IsUtf8(row[0]) || !IsUtf8(row[1]))
      warnings_.emplace("not UTF-8: the bytes are stored as they are", first_line_);
    return std::optional(Tidy({.key = std::move(row[0]), .value = std::move(row[1])}));
  }
}

/// The row that begins with `line`. Suspends.
Result<std::vector<Bytes>> RecordReader::ReadCsvRow(std::string_view line) {
  CsvParser& parser = csv_.value();
  for (size_t bytes = line.size(); bytes <= TextInput::kLineBytesMax; bytes += line.size() + 1) {
    if (!parser.AddLine(line))
      return BadLine(input_.line_number(), "a double quote is neither doubled nor around a field");
    if (parser.has_row()) return parser.TakeRow();
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> next, input_.NextLine());
    if (!next) break;
    line = *next;
  }
  return BadLine(first_line_, "a double quote is not closed");
}

/// Trims a row of a table, and notes what looks unintended.
Record RecordReader::Tidy(Record record) {
  if (format_.trim) record = {.key = Bytes(WithoutBlanks(record.key)), .value = Bytes(WithoutBlanks(record.value))};
  if (WithoutBlanks(record.key) != record.key || WithoutBlanks(record.value) != record.value) {
    warnings_.emplace("blanks around a key or value are kept; --trim drops them", first_line_);
  }
  const bool is_title = first_line_ == 1 && record.value.empty();
  if (is_title || (SameFieldName(record.key, "key") && SameFieldName(record.value, "value"))) {
    warnings_.emplace("this looks like a header but is taken as a record; --skip-lines leaves it out", first_line_);
  }
  return record;
}

Result<Record> RecordReader::SplitLiteral(std::string_view line) {
  const size_t tab = line.find('\t');
  if (tab == std::string_view::npos) return BadLine(first_line_, "no tab between key and value");
  if (line.find('\r') < line.rfind('\t')) return BadLine(first_line_, kMixedLineEnds);
  Record record{.key = Bytes(line.substr(0, tab)), .value = Bytes(line.substr(tab + 1))};
  if (record.key.starts_with('"') || record.value.starts_with('"')) {
    warnings_.emplace("double quotes are kept; --quoted reads them as spreadsheets write them", first_line_);
  }
  if (tab != line.rfind('\t'))
    warnings_.emplace("more than two columns: all after the first are the value", first_line_);
  if (!IsUtf8(line)) warnings_.emplace("not UTF-8: the bytes are stored as they are", first_line_);
  return record;
}

Result<Record> RecordReader::SplitQuoted(std::string_view line) {
  Record record;
  ORRERY_ASSIGN_OR_RETURN(record.key, TakeQuotedField(line));
  if (!line.starts_with('\t')) return BadLine(first_line_, "no tab between key and value");
  line.remove_prefix(1);
  ORRERY_ASSIGN_OR_RETURN(record.value, TakeQuotedField(line));
  if (!WithoutBlanks(line).empty()) return BadLine(input_.line_number(), "more than a key and a value");
  return record;
}

/// Takes one field off `rest`. Between quotes it may hold tabs, doubled quotes and line ends. Suspends.
Result<Bytes> RecordReader::TakeQuotedField(std::string_view& rest) {
  Bytes field;
  if (!rest.starts_with('"')) {
    field = rest.substr(0, rest.find('\t'));
    rest.remove_prefix(field.size());
    return field;
  }
  rest.remove_prefix(1);
  while (field.size() <= TextInput::kLineBytesMax) {
    const size_t quote = rest.find('"');
    field += rest.substr(0, quote);
    if (quote == std::string_view::npos) {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, input_.NextLine());
      if (!line) break;
      field += '\n';
      rest = *line;
      continue;
    }
    rest.remove_prefix(quote + 1);
    if (!rest.starts_with('"')) return field;
    field += '"';
    rest.remove_prefix(1);
  }
  return BadLine(first_line_, "a double quote is not closed");
}

Result<std::optional<Record>> RecordReader::NextJson() {
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string_view> line, NextFilledLine());
    if (!line) return std::optional<Record>();
    const Result<nlohmann::json> object = ParseRecordObject(*line);
    if (!object.ok()) return BadLine(first_line_, object.status().message());
    if (object->size() == 1 && object->contains("more")) {
      cut_ |= object->at("more") != false;
      continue;
    }
    Result<Bytes> key = GetBytes(*object, "key");
    if (!key.ok()) return BadLine(first_line_, key.status().message());
    Result<Bytes> value = GetBytes(*object, "value");
    if (!value.ok()) return BadLine(first_line_, value.status().message());
    if (object->size() > 2) warnings_.emplace("members other than the key and the value are ignored", first_line_);
    return std::optional(Record{.key = std::move(key).value(), .value = std::move(value).value()});
  }
}

}  // namespace orrery::cli
