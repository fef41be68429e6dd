#include "runtime/base/metrics.h"

#include <algorithm>
#include <bit>
#include <cstdio>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kBoundsMax = 40;

/// Short, and the same everywhere.
std::string Number(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.9g", value);
  return text;
}

std::string Escaped(std::string_view value) {
  std::string text;
  for (const char c : value) {
    if (c == '\n') {
      text += "\\n";
      continue;
    }
    if (c == '"' || c == '\\') text += '\\';
    text += c;
  }
  return text;
}

}  // namespace

Histogram::Histogram(uint64_t first_bound, size_t bounds) : first_bound_(first_bound), counts_(bounds + 1) {
  ORRERY_ASSERT(first_bound >= 1);
  ORRERY_ASSERT(bounds >= 1 && bounds <= kBoundsMax);
}

void Histogram::Add(uint64_t value) {
  // The number of doublings that first_bound needs to reach the value.
  const uint64_t times = value == 0 ? 0 : (value - 1) / first_bound_;
  const auto step = static_cast<size_t>(std::bit_width(times));
  ++counts_[std::min(step, counts_.size() - 1)];
  ++count_;
  sum_ += value;
}

void MetricsText::Histograms(std::string_view name, std::string_view help, double unit) {
  Begin(name, "histogram", help);
  unit_ = unit;
}

void MetricsText::Begin(std::string_view name, std::string_view type, std::string_view help) {
  const bool is_new = families_.emplace(name).second;
  ORRERY_ASSERT_THAT(is_new, std::string(name) + " is written twice");
  family_ = name;
  text_.append("# HELP ").append(name).append(" ").append(help).append("\n");
  text_.append("# TYPE ").append(name).append(" ").append(type).append("\n");
}

void MetricsText::Line(std::string_view suffix, const Labels& labels, std::string_view value) {
  ORRERY_ASSERT(!family_.empty());
  text_.append(family_).append(suffix);
  char before = '{';
  for (const auto& [name, text] : labels) {
    text_.append(1, before).append(name).append("=\"").append(Escaped(text)).append("\"");
    before = ',';
  }
  if (!labels.empty()) text_ += '}';
  text_.append(" ").append(value).append("\n");
}

void MetricsText::Add(uint64_t value, const Labels& labels) {
  Line("", labels, std::to_string(value));
}

void MetricsText::AddSeconds(uint64_t micros, const Labels& labels) {
  constexpr uint64_t kPerSecond = 1'000'000;
  const std::string fraction = std::to_string(kPerSecond + micros % kPerSecond).substr(1);
  Line("", labels, std::to_string(micros / kPerSecond) + "." + fraction);
}

void MetricsText::Add(const Histogram& histogram, const Labels& labels) {
  uint64_t at_most = 0;
  auto bound = static_cast<double>(histogram.first_bound());
  Labels with_bound = labels;
  with_bound.emplace_back("le", "");
  for (size_t i = 0; i < histogram.counts().size(); ++i, bound *= 2) {
    at_most += histogram.counts()[i];
    const std::string le = i + 1 < histogram.counts().size() ? Number(bound * unit_) : "+Inf";
    with_bound.back().second = le;
    Line("_bucket", with_bound, std::to_string(at_most));
  }
  ORRERY_ASSERT(at_most == histogram.count());
  Line("_sum", labels, Number(static_cast<double>(histogram.sum()) * unit_));
  Line("_count", labels, std::to_string(histogram.count()));
}

std::string Metrics::Text() const {
  MetricsText text;
  for (const Source& source : sources_) source(text);
  return std::move(text).Take();
}

}  // namespace orrery
