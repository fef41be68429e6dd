#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/metrics.h"
#include "storage/engine.h"

namespace orrery {

/// Adds Engine::Figures as the gauges orrery_rocksdb_*. Does not suspend.
inline void WriteEngineMetrics(Engine& engine, MetricsText& text) {
  std::map<std::string_view, std::vector<EngineFigure>> by_name;
  for (const EngineFigure& figure : engine.Figures()) by_name[figure.name].push_back(figure);
  for (const auto& [name, figures] : by_name) {
    text.Gauge("orrery_rocksdb_" + std::string(name), "The RocksDB statistic of this name.");
    for (const EngineFigure& figure : figures) {
      const std::string_view family = figure.family;
      text.Add(figure.value, family.empty() ? MetricsText::Labels() : MetricsText::Labels{{"family", family}});
    }
  }
}

}  // namespace orrery
