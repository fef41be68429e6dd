#include "faults/cluster/machines.h"

#include <fmt/core.h>

#include "api/known_methods.h"
#include "faults/cluster/sim_dialer.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/join/find_place.h"
#include "server/node.h"
#include "server/store/settings/own_settings.h"
#include "sim/machine_keys.h"

namespace orrery::faults {
namespace {

/// The id of a machine's search is that of a client, beyond those of any workload.
NodeId SearchIdOf(StoreId machine) {
  constexpr uint32_t kFirstSearchClient = 300'000;
  return ClientNodeOf(kFirstSearchClient + static_cast<uint32_t>(machine.value()));
}

void ForgetAddresses(AddressBook& addresses) {
  while (!addresses.all().empty()) addresses.Remove(addresses.all().begin()->first);
}

}  // namespace

Machines::Machines(sim::World& world, const ClusterShape& shape, const ClusterSite& site, Listeners listeners)
    : world_(world),
      shape_(shape),
      site_(site),
      listeners_(std::move(listeners)),
      cluster_(shape.founding.by_joining ? ClusterId() : site.id),
      joins_(shape.founding.by_joining) {
  for (const StoreId machine : site.machines) Add(machine, site.with_data.contains(machine));
  for (uint32_t i = 0; joins_ && i < shape.stores; ++i) join_.push_back(AddressOf(site.machines[i]));
  world_.OnExit(std::bind_front(&Machines::OnExit, this));
}

void Machines::Add(StoreId machine, bool has_data) {
  machines_[machine].starts_as_new = !has_data;
  machines_[machine].address = AddressOf(machine);
  if (std::ranges::count(world_.nodes(), NodeIdOf(machine)) > 0) return;
  world_.AddNode(NodeIdOf(machine), nullptr, {.encrypts = shape_.encrypted});
}

void Machines::EnsureUp(StoreId machine) {
  Machine& own = machines_.at(machine);
  if (own.is_gone || own.is_held_down || world_.IsUp(NodeIdOf(machine))) return;
  if (!std::exchange(own.is_claimed, true)) {
    world_.SetFactory(NodeIdOf(machine), std::bind_front(&Machines::StartProcess, this, machine));
  }
  world_.Boot(NodeIdOf(machine));
}

void Machines::BootLater(StoreId machine, Duration after) {
  const std::string name = fmt::format("boot/store{}/{}", machine.value(), ++machines_.at(machine).boots_asked);
  world_.Schedule(world_.Now() + after, name, [this, machine] { EnsureUp(machine); });
}

void Machines::Retire() {
  listeners_ = {};
  joins_ = false;
  allows_old_releases_ = false;
  stray_settings_.Allow(false);
  for (auto& [machine, own] : machines_) {
    own.is_held_down = true;
    own.is_claimed = own.is_gone = own.starts_as_new = false;
    own.next_boot = 0;
  }
}

// ---- Disks. ----

void Machines::WipeDisk(StoreId machine) {
  world_.WipeDisk(NodeIdOf(machine));
  Machine& own = machines_.at(machine);
  ++own.wipes;
  own.starts_as_new = true;
  own.next_boot = 0;
  own.place.reset();
}

Machines::DiskCopy Machines::CopyDisk(StoreId machine) const {
  DiskCopy copy{.content = std::make_unique<sim::SimDisk>(sim::SimDiskOptions{.random = Random(0)}),
                .keys = world_.KeysOf(NodeIdOf(machine)).options()};
  copy.content->PutBack(world_.DiskOf(NodeIdOf(machine)));
  return copy;
}

void Machines::PutBack(StoreId machine, const DiskCopy& copy) {
  ORRERY_ASSERT(!world_.IsUp(NodeIdOf(machine)));
  world_.DiskOf(NodeIdOf(machine)).PutBack(*copy.content);
  world_.KeysOf(NodeIdOf(machine)).PutBack(copy.keys);
  machines_.at(machine).next_boot = 0;
  machines_.at(machine).place.reset();
}

std::optional<StoreIdent> Machines::IdentOn(StoreId machine) const {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(machine));
  const std::optional<ByteView> stored = disk.Peek(kStoreIdentFile);
  if (!stored) return std::nullopt;
  const Result<StoreIdent> ident =
      DecodeStoreIdent(world_.KeysOf(NodeIdOf(machine)).ContentOf(disk, *stored).value_or(""));
  return ident.ok() ? std::optional(*ident) : std::nullopt;
}

// ---- What others see. ----

StoreId Machines::JoinedAs(StoreId machine) const {
  const std::optional<joining::Place>& place = machines_.at(machine).place;
  return place ? place->store : StoreId();
}

bool Machines::IsSearching(StoreId machine) const {
  return machines_.at(machine).step == StartSequence::Step::kFindPlace && world_.IsUp(NodeIdOf(machine));
}

Result<joining::Greeting> Machines::GreetingAt(const std::string& address, NodeId caller) const {
  for (const auto& [machine, own] : machines_) {
    const NodeId node = NodeIdOf(machine);
    if (AddressOf(machine) != address && !address.starts_with(world_.NameOf(node) + ":")) continue;
    if (!world_.IsUp(node) || world_.IsPaused(node)) break;
    if (!world_.Reachable(caller, node) || !world_.Reachable(node, caller)) break;
    if (!IsSearching(machine)) {
      return own.place ? joining::Greeting{own.place->cluster, NodeIdOf(own.place->store)}
                       : joining::Greeting{cluster_, node};
    }
    if (own.is_blank) return joining::Greeting{ClusterId(), SearchIdOf(machine)};
  }
  return Status(StatusCode::kUnavailable, "no answer");
}

// ---- The steps of the sequence. ----

std::unique_ptr<Node> Machines::StartProcess(StoreId machine, Runtime& runtime) {
  Machine& own = machines_.at(machine);
  own.step_boot = world_.BootCount(NodeIdOf(machine));
  own.is_refused = false;
  if (own.step_boot != own.next_boot) {
    own.version_max = DrawRelease(runtime);
    // The operator gives a cluster file to a release that cannot join.
    const bool joins = joins_ && KnowsMethod(own.version_max, ClusterMethod::kAdopt);
    if (!joins) own.place.reset();
    own.step = own.sequence.emplace(joins).TakeStep();
    const std::optional<StoreIdent> ident = IdentOn(machine);
    stray_settings_.OnRun(machine, runtime, ident ? Has(ident->format, Feature::kClusterSettings) : joins, !ident);
  }
  StoreConfig config = ConfigOf(shape_, site_, machine, own.step_boot, runtime.probes);
  config.cluster = cluster_;
  config.address = own.address;
  config.start = own.starts_as_new ? StartMode::kNew : StartMode::kExisting;
  config.version_max = own.version_max;
  stray_settings_.Apply(machine, config);
  if (shape_.configure) shape_.configure(config);
  if (own.step == StartSequence::Step::kFindPlace) return StartSearch(machine, config, runtime);
  return StartStore(machine, std::move(config), runtime);
}

uint32_t Machines::DrawRelease(Runtime& runtime) const {
  constexpr double kOldShare = 0.15;
  Random draw = runtime.random.Split("release");
  if (!allows_old_releases_ || !draw.Chance(kOldShare)) return kClusterVersion;
  ORRERY_PROBE(runtime.probes, "faults.store.old_release");
  if (shape_.founding.version == 0) return kFirstClusterVersion;
  const auto version_max = static_cast<uint32_t>(draw.Between(shape_.founding.version, kClusterVersion - 1));
  if (version_max > kFirstClusterVersion) ORRERY_PROBE(runtime.probes, "faults.store.recent_release");
  return version_max;
}

std::unique_ptr<Node> Machines::StartSearch(StoreId machine, const StoreConfig& config, Runtime& runtime) {
  constexpr double kSlowStartShare = 0.1;
  Machine& own = machines_.at(machine);
  world_.RunAs(NodeIdOf(machine), SearchIdOf(machine));
  ForgetAddresses(runtime.addresses);
  own.is_blank = !world_.DiskOf(NodeIdOf(machine)).Peek(kStoreIdentFile);
  joining::JoinOptions options{.join = join_,
                               .address = config.address,
                               .status_address = config.status_address,
                               .rejoins = site_.has_issued_ids,
                               .needs_root = config.auth.required,
                               .refusal = own.sequence->refusal(),
                               .store = config.options,
                               .settings = OwnSettingsOf(config),
                               .planned_id = site_.has_issued_ids ? StoreId() : machine,
                               .host = std::string(config.placement.host()),
                               .version_max = config.version_max};
  // Releases before 0.3.0 do not describe their replicas, so only an operator can say that a lost disk is dispensable.
  constexpr uint32_t kFirstDescribingVersion = 3;
  if (shape_.mixed_releases && shape_.founding.version < kFirstDescribingVersion && own.wipes > 0) {
    options.insisted = options.planned_id;
  }
  return CreateDialingNode(
      runtime, *this, [this, &own, &runtime, options](joining::Dialer& dialer, RpcTransport& transport) {
        ORRERY_ASSIGN_OR_RETURN(joining::Place place, joining::FindPlace(runtime, dialer, transport, options));
        if (std::exchange(own.is_blank, false) && own.wipes > 0)
          ORRERY_PROBE(runtime.probes, "faults.store.rejoined_blank");
        // A real store takes a moment to start, in which no other machine must get the same id.
        if (Random draw = runtime.random.Split("slow start"); site_.has_issued_ids || draw.Chance(kSlowStartShare)) {
          runtime.scheduler.SleepFor(milliseconds(draw.Between(0, 1000)));
        }
        own.place = std::move(place);
        own.sequence->OnPlaceFound();
        return Status::Ok();
      });
}

std::unique_ptr<Node> Machines::StartStore(StoreId machine, StoreConfig config, Runtime& runtime) {
  Machine& own = machines_.at(machine);
  if (own.place) {
    // The store knows only what joining has told it.
    world_.RunAs(NodeIdOf(machine), NodeIdOf(own.place->store));
    ForgetAddresses(runtime.addresses);
    for (const StoreAddress& each : own.place->known.stores) {
      if (!each.address.empty()) runtime.addresses.Set(NodeIdOf(each.store), each.address);
    }
    config.cluster = own.place->cluster;
    config.store = own.place->store;
    config.start = StartMode::kExisting;
    config.declared.origin.kind = StoreOrigin::Kind::kJoined;
    config.placement.members = own.place->known.drivers;
    config.dialing.join = join_;
    ORRERY_PROBE(runtime.probes, "faults.store.started_by_joining");
  }
  config.dialing.make_dialer = [this](Runtime& of, RpcClient& rpc) {
    return std::make_unique<SimDialer>(*this, of, rpc);
  };
  if (listeners_.on_start) listeners_.on_start(runtime, config);
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(machine));
  own.sequence->BeforeStore(config, [&disk](const char* name) { return disk.Peek(name).has_value(); });
  return CreateNode(runtime, config);
}

void Machines::OnExit(const sim::NodeExit& exit) {
  using Step = StartSequence::Step;
  const auto found = machines_.find(StoreOf(exit.node));
  if (IsClientNode(exit.node) || found == machines_.end() || !found->second.is_claimed) return;
  auto& [machine, own] = *found;
  // The process may have exited before it began a step, or have been booted again since.
  if (exit.boot != own.step_boot || world_.IsUp(exit.node)) return listeners_.on_exit(machine, exit, std::nullopt);
  const Step ended = own.step;
  if (ended == Step::kRunStore) own.sequence->AfterStore(exit.reason, exit.was_asked_to_stop);
  own.step = own.sequence->TakeStep();
  std::optional<Duration> next_step_after = Duration(0);
  if (own.step == Step::kPause) {
    ORRERY_PROBE(world_.probes(), "faults.store.restarts_itself");
    next_step_after = StartSequence::kRestartPause;
    // With a cluster file the next step is that of a new run, whose earlier start the capsules of releases rely on.
    own.step = own.place ? own.sequence->TakeStep() : Step::kEnd;
  }
  if (own.step == Step::kEnd) next_step_after.reset();
  if (next_step_after) own.next_boot = exit.boot + 1;
  if (ended == Step::kFindPlace && own.step == Step::kRunStore) {
    if (!cluster_.valid()) cluster_ = own.place->cluster;
    world_.RunAs(exit.node, NodeIdOf(own.place->store));
    listeners_.on_place(machine, *own.place);
    return EnsureUp(machine);
  }
  const StatusCode code = exit.reason.code();
  own.is_refused = ended == Step::kFindPlace && (code == StatusCode::kConflict || code == StatusCode::kAlreadyExists);
  listeners_.on_exit(machine, exit, next_step_after);
}

}  // namespace orrery::faults
