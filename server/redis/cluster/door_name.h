#pragma once

namespace orrery {

/// Redis' clients in a store's configuration: StoreConfig::doors.
inline constexpr char kRedisDoor[] = "redis";

}  // namespace orrery
