#include "server/node.h"

#include <algorithm>
#include <optional>

#include "api/protocol/http/health_pages.h"
#include "api/protocol/http/http_door.h"
#include "api/protocol/stall_watch.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/node/store_data.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "server/node_time.h"
#include "server/store/duplicate_search.h"
#include "storage/damage_record.h"
#include "storage/guarded_disk.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

/// An election timeout, after which clients may have moved on. Shorter pauses are usual on a busy machine.
Duration PauseMax(const RegionOptions& options) {
  return std::max<Duration>(options.tick * options.raft.election_ticks, seconds(1));
}

Runtime WithDisk(const Runtime& below, Disk& disk) {
  return {below.scheduler, below.domain, below.clock,     below.random, below.network, below.streams, disk,
          below.offload,   below.rocks,  below.addresses, below.probes, below.log,     below.process};
}

class StoreNode final : public Node {
 public:
  StoreNode(Runtime& runtime, const StoreConfig& config)
      : disk_(runtime.disk),
        guarded_(WithDisk(runtime, disk_)),
        links_(guarded_),
        runtime_(links_.runtime()),
        config_(config),
        directory_(runtime_) {
    runtime_.process.memory().set_limit(config_.options.memory_bytes);
    main_ = runtime_.domain.Spawn("node", [this] { Boot(); });
  }

  /// Also while the data is being opened.
  void ExitIfDuplicate(const DuplicateSearch::Parts& parts) {
    duplicate_watch_ = runtime_.domain.Spawn(
        "duplicate search", [this, parts] { runtime_.process.Exit(DuplicateSearch(parts, config_).AwaitDuplicate()); });
  }

  uint64_t known_time_ms() const { return time_.ms(); }
  std::optional<NodeLayers> layers() {
    if (!serving_) return std::nullopt;
    return NodeLayers{.data = *data_, .services = serving_->services, .protocols = serving_->protocols};
  }

  void RequestStop() override { BeginStop(Status::Ok()); }

 private:
  void BeginStop(const Status& reason) {
    if (stopping_) return;
    stopping_ = true;
    stopper_ = runtime_.domain.Spawn("stop", [this, reason] { Stop(reason); });
  }

  RpcTransport& transport() { return transport_ ? *transport_ : transport_.emplace(RpcEnvironment::Of(runtime_)); }

  void Boot() {
    const Result<StoreData*> data = Open();
    if (!data.ok()) {
      ORRERY_LOG(runtime_.log, LogLevel::kError, "node", "cannot start: {}", data.status().ToString());
      if (data.code() == StatusCode::kCorruption && dispensable_ == Dispensable::kAfterMaintenance) GiveUpData();
      return runtime_.process.Exit(data.status());
    }
    if (stopping_) return;
    serving_.emplace(**data, transport(), *stalls_, std::bind_front(&StoreNode::BeginStop, this), stopping_);
    SettingsKeeper& settings = (*data)->settings();
    if (settings.standing() != SettingsKeeper::Standing::kWeakened) return OpenClientPorts();
    opener_ = runtime_.domain.Spawn("admission", [this, &settings] {
      settings.AwaitAdmission();
      if (!stopping_) OpenClientPorts();
    });
  }

  void OpenClientPorts() {
    const Status serves = serving_->protocols.Open();
    if (!serves.ok()) runtime_.process.Exit(serves);
  }

  /// Data that cannot be opened helps no region through another store's maintenance, and that store may be waiting for
  /// this one. The next start completes the quarantine. Suspends.
  void GiveUpData() {
    if (AskIfDispensable(runtime_, config_, transport()) == Dispensable::kNo) return;
    ORRERY_PROBE(runtime_.probes, "server.damage.cannot_start");
    Status begun;
    runtime_.offload.Run(Lane::kBackground, [&] { begun = BeginQuarantine(disk_, directory_.ident()); });
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "node", "{}",
               begun.ok() ? "the damaged data cannot be opened, so the rebuild does not wait for the maintenance to end"
                          : "the damaged data cannot be put in quarantine: " + begun.ToString());
  }

  /// The loaded data, which the node owns. Suspends.
  Result<StoreData*> Open() {
    ORRERY_RETURN_IF_ERROR(config_.Validate());
    stalls_.emplace(runtime_, PauseMax(config_.options.region));  // Requests can pile up in a pause of the start, too.
    // Connections are accepted already. Without a transport their requests would be dropped, not refused.
    if (config_.options.eager_start) transport();
    const std::function<bool()> ask = [this] {
      dispensable_ = AskIfDispensable(runtime_, config_, transport());
      return dispensable_ == Dispensable::kYes;
    };
    ORRERY_RETURN_IF_ERROR(OpenStatusAddress().Wrap("status_address"));
    ORRERY_RETURN_IF_ERROR(directory_.Open({.cluster = ToString(config_.cluster),
                                            .store = config_.store,
                                            .create = config_.start == StartMode::kNew,
                                            .engine = config_.options.engine,
                                            .committer = config_.options.committer,
                                            .log = config_.options.log,
                                            .commit_observer = config_.commit_observer,
                                            .format_max = config_.version_max,
                                            .may_quarantine = config_.RebuildsIfDamaged() ? ask : nullptr}));
    if (config_.on_directory_open) ORRERY_RETURN_IF_ERROR(config_.on_directory_open());
    StoreData& data =
        data_.emplace(StoreData::Parts{.runtime = runtime_,
                                       .config = config_,
                                       .directory = directory_,
                                       .disk = disk_,
                                       .time = time_,
                                       .links = links_,
                                       .driver_hint = FindDriver(runtime_, config_, directory_.logs().Groups())});
    ORRERY_RETURN_IF_ERROR(data.Load());
    return &data;
  }

  Status OpenStatusAddress() {
    if (config_.status_address.empty()) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(http_, HttpDoor::Open(runtime_, config_.status_address, [this](const HttpRequest& request) {
                              return serving_ ? serving_->protocols.Answer(request) : HealthResponse(kProcessStarting);
                            }));
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "status at {}://{}/", config_.tls.status ? "https" : "http",
               http_->address());
    return Status::Ok();
  }

  /// Suspends.
  void Stop(const Status& reason) {
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "stopping");
    main_.Join();
    const Deadline patience = Deadline::After(runtime_.clock.Now(), config_.options.stop_patience);
    if (serving_) {
      serving_->services.Stop(patience);
      if (!serving_->protocols.Drain(patience)) ORRERY_PROBE(runtime_.probes, "server.node.stop_impatient");
      disk_.Repair(runtime_).IgnoreError();  // The next start needs these files. A failure is logged.
    }
    runtime_.process.Exit(reason.ok() ? directory_.Flush() : reason);
  }

  /// The two upper layers start in one turn, so there are both or neither.
  struct Serving {
    Serving(StoreData& data, RpcTransport& transport, StallWatch& stalls, std::function<void(const Status&)> stop,
            const bool& stopping)
        : services(data, transport, stalls, std::move(stop)), protocols(services, stopping) {}

    StoreServices services;
    StoreProtocols protocols;
  };

  GuardedDisk disk_;
  Runtime guarded_;
  LinkNetwork links_;
  Runtime& runtime_;
  StoreConfig config_;  ///< SettingsKeeper changes the settings of the cluster's scope.
  bool stopping_ = false;
  Dispensable dispensable_ = Dispensable::kNo;  ///< As of this start, if the store is damaged.

  // Each uses only those above it.
  KnownTime time_;
  std::optional<StallWatch> stalls_;  ///< Once the configuration is checked.
  StoreDirectory directory_;
  std::optional<StoreData> data_;  ///< Once the directory is open.
  std::optional<RpcTransport> transport_;
  std::optional<Serving> serving_;  ///< Once the data is loaded.
  std::unique_ptr<HttpDoor> http_;
  Task duplicate_watch_;
  Task opener_;
  Task main_;
  Task stopper_;
};

}  // namespace

std::unique_ptr<Node> CreateNode(Runtime& runtime, const StoreConfig& config) {
  return std::make_unique<StoreNode>(runtime, config);
}

std::unique_ptr<Node> CreateNode(Runtime& runtime, const StoreConfig& config, Runtime& client,
                                 const std::string& listen_address) {
  auto node = std::make_unique<StoreNode>(runtime, config);
  node->ExitIfDuplicate({.client = client, .listen_address = listen_address});
  return node;
}

std::optional<NodeLayers> LayersOf(Node& node) {
  auto* const store = dynamic_cast<StoreNode*>(&node);
  return store == nullptr ? std::nullopt : store->layers();
}

uint64_t KnownTimeMs(const Node& node) {
  const auto* const store = dynamic_cast<const StoreNode*>(&node);
  return store == nullptr ? 0 : store->known_time_ms();
}

}  // namespace orrery
