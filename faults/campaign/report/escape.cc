#include "faults/campaign/report/escape.h"

#include <algorithm>
#include <boost/locale/utf.hpp>

#include "runtime/base/escape.h"

namespace orrery::faults {

std::string ValidXmlText(std::string_view text) {
  namespace utf = boost::locale::utf;
  std::string valid;
  for (auto at = text.begin(); at != text.end();) {
    auto next = at;
    const utf::code_point code = utf::utf_traits<char>::decode(next, text.end());
    const bool control = code < 0x20 && code != '\n' && code != '\t';
    if (control || code == 0xFFFE || code == 0xFFFF || !utf::is_valid_codepoint(code)) {
      valid += "\xEF\xBF\xBD";
      ++at;
    } else {
      valid.append(at, next);
      at = next;
    }
  }
  return valid;
}

std::string Escape(std::string_view text) {
  std::string safe;
  for (const char letter : ValidXmlText(text)) {
    switch (letter) {
      case '&': safe += "&amp;"; break;
      case '<': safe += "&lt;"; break;
      case '>': safe += "&gt;"; break;
      case '"': safe += "&quot;"; break;
      case '\'': safe += "&#39;"; break;
      default: safe += letter;
    }
  }
  return safe;
}

std::string PlainLines(std::string_view text, std::string_view margin) {
  std::string lines;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    lines.append(margin).append(EscapeLine(text.substr(0, end))).push_back('\n');
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

}  // namespace orrery::faults
