#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace orrery {

/// How many values were how large, in steps of a factor of two. A value; keeps no single one.
class Histogram {
 public:
  /// The first step takes what is at most `first_bound`, each further one twice as much as the one before; what is
  /// larger than all of them is only counted. Requires: 1 <= first_bound, 1 <= bounds <= 40.
  Histogram(uint64_t first_bound, size_t bounds);

  void Add(uint64_t value);

  uint64_t first_bound() const { return first_bound_; }
  /// By step, not added up; the last one is what is larger than every bound.
  const std::vector<uint64_t>& counts() const { return counts_; }
  uint64_t count() const { return count_; }
  uint64_t sum() const { return sum_; }

 private:
  uint64_t first_bound_;
  std::vector<uint64_t> counts_;
  uint64_t count_ = 0;
  uint64_t sum_ = 0;
};

/// Writes numbers as Prometheus reads them (text format 0.0.4), family by family.
class MetricsText {
 public:
  using Labels = std::vector<std::pair<std::string_view, std::string_view>>;

  /// What follows belongs to this family. `name` and `help` are plain words: no quotes, no line breaks. Requires: no
  /// family had this name before.
  void Counter(std::string_view name, std::string_view help) { Begin(name, "counter", help); }
  void Gauge(std::string_view name, std::string_view help) { Begin(name, "gauge", help); }
  /// `unit`: what one of the histogram's units is worth in that of the family: 1e-6 if it counts microseconds, and the
  /// family is in seconds.
  void Histograms(std::string_view name, std::string_view help, double unit = 1);

  /// Of a counter or gauge. Values of labels may be any text.
  void Add(uint64_t value, const Labels& labels = {});
  /// The same for a family in seconds.
  void AddSeconds(uint64_t micros, const Labels& labels = {});
  void Add(const Histogram& histogram, const Labels& labels = {});

  std::string Take() && { return std::move(text_); }

 private:
  void Begin(std::string_view name, std::string_view type, std::string_view help);
  void Line(std::string_view suffix, const Labels& labels, std::string_view value);

  std::string text_;
  std::set<std::string, std::less<>> families_;
  std::string family_;
  double unit_ = 1;
};

/// What one node says of itself in numbers. Parts count in plain members of their own; here stands how to write them.
/// Owned by the node. Never suspends.
class Metrics {
 public:
  using Source = std::function<void(MetricsText&)>;

  /// `source` is asked each time, and must not suspend; what it looks at outlives the last call of Text().
  void Add(Source source) { sources_.push_back(std::move(source)); }
  std::string Text() const;

 private:
  std::vector<Source> sources_;
};

}  // namespace orrery
