// Written against the headers of release 6e614ba. It must compile and run unchanged with every later one.
//
//   program_6e614ba fill|largest|contend|dump|exercise STORES

#include <map>

#include "client/admin_client.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "tests/releases/program.h"

namespace orrery::releases {
namespace {

void Fill(Connection& c) {
  KvClient kv(c.runtime, c.rpc, {.stores = c.stores});
  Must(kv.Write({{"large", "overwritten"}, {"deleted", "x"}}, c.deadline()));
  for (const KeyValue& pair : SamplePairs()) Must(kv.Put(pair.key, pair.value, c.deadline()));
  Must(kv.Delete("deleted", c.deadline()));
}

void PutLargest(Connection& c) {
  KvClient kv(c.runtime, c.rpc, {.stores = c.stores, .attempt_timeout = seconds(30)});
  Must(kv.Put(Bytes(kKeyBytesMax, 'L'), LargeValue(kValueBytesMax), c.deadline()));
}

/// Writes while the followers are paused, so that one client's retries are logged after the other's writes to the same
/// keys. Prints a line, and waits for one, to have them paused; prints another to have them resumed.
void Contend(Connection& c) {
  KvClient hasty(c.runtime, c.rpc,
                 {.stores = c.stores, .attempt_timeout = milliseconds(40), .backoff_max = milliseconds(5)});
  KvClient patient(c.runtime, c.rpc, {.stores = c.stores, .attempt_timeout = seconds(30)});
  Must(hasty.Put("counter", "0", c.deadline()));
  Must(patient.Write({{"gone1", "x"}, {"gone2", "x"}, {"gone3", "x"}}, c.deadline()));
  std::puts("pause");
  std::fflush(stdout);
  ORRERY_ASSERT(std::getchar() == '\n');
  const std::vector<std::pair<KvClient*, WriteOp>> writes = {
      {&hasty, WriteOp::Put("early", "first")},
      {&patient, WriteOp::Put("early", "second")},
      {&patient, WriteOp::Put("-crash-here", "acknowledged")},
      {&hasty, WriteOp::Put("late", "first")},
      {&patient, WriteOp::CompareAndSwap("late", "first", "second")},
      {&hasty, WriteOp::CompareAndSwap("counter", "1", "a retry must fail, too")},
      {&patient, WriteOp::CompareAndSwap("counter", "0", "1")},
      {&patient, WriteOp::CompareAndSwap("empty", std::nullopt, "is not absent")},
      {&patient, WriteOp::CompareAndSwap("created", std::nullopt, "")},
      {&patient, WriteOp::CompareAndSwap("gone1", "x", std::nullopt)},
      {&patient, WriteOp::Delete("gone2")},
      {&patient, WriteOp::Batch({{"batch", "1"}, {"gone3", "", true}, {"batch", "2"}})}};
  TaskGroup tasks(c.runtime.domain, "writes", writes.size());
  for (size_t i = 0; i < writes.size(); ++i) {
    tasks.Spawn({"write", i}, [&, i] { Must(writes[i].first->Apply(writes[i].second, c.deadline()).status()); });
    c.runtime.scheduler.SleepFor(milliseconds(20));
  }
  std::puts("resume");
  std::fflush(stdout);
  tasks.JoinAll();
}

void ExerciseSession() {
  ORRERY_ASSERT(!Session().open());
  Session session(SessionId(5), 1);
  const uint64_t number = session.Begin();
  ORRERY_ASSERT(session.open() && session.id() == SessionId(5) && !session.HasRoom());
  session.Finish(number);
  ORRERY_ASSERT(session.lowest_unanswered() == number + 1);
}

void Exercise(Connection& c) {
  const ClientOptions options{.stores = c.stores, .region = kFirstRegion, .attempt_timeout = seconds(5)};
  Must(options.Validate());
  KvClient kv(c.runtime, c.rpc, options);
  const Deadline by = c.deadline();
  Must(kv.Write({{"x/a", "1"}, {"x/b", "2"}, {"x/c", "3"}}, by));
  Must(kv.Write({Mutation{.key = "x/c", .is_delete = true}}, by));
  Must(kv.Write({{"x/a", "4"}, {"x/a", "", true}, {"x/b", "", true}, {"x/b", "5"}}, by));
  ORRERY_ASSERT(kv.Write({}, by).code() == StatusCode::kInvalidArgument);
  ORRERY_ASSERT(kv.Write({{"x/never", "1"}, {"", "", true}}, by).code() == StatusCode::kInvalidArgument);
  ORRERY_ASSERT(kv.Write(std::vector<Mutation>(kBatchOpsMax + 1, {"x/never", ""}), by).code() == StatusCode::kTooLarge);
  ORRERY_ASSERT(!ValidateWrite(WriteOp{.kind = WriteKind::kPut, .key = "no value"}).ok());

  const WriteResponse put = kv.Apply(WriteOp::Put("x/d", "6"), by).value();
  const WriteResponse failed = kv.Apply(WriteOp::CompareAndSwap("x/d", "7", "8"), by).value();
  const WriteResponse batch = kv.Apply(WriteOp::Batch({{"x/e", "9"}, {"x/f", "", true}}), by).value();
  ORRERY_ASSERT(put.applied && batch.applied && !failed.applied && failed.current == "6");
  ORRERY_ASSERT(LogIndex() < put.index && put.index < batch.index);
  ORRERY_ASSERT(kv.Get("x/e", by).value() == "9");
  ORRERY_ASSERT(kv.Apply(WriteOp::Delete("x/e"), by)->applied);
  ORRERY_ASSERT(kv.CompareAndSwap("x/d", "6", "7", by)->swapped);

  ScanRequest range{.start = "x/", .end = "x0", .reverse = true};
  range.region = options.region;
  const std::vector<KeyValue> expected = {{"x/d", "7"}, {"x/b", "5"}};
  ORRERY_ASSERT(kv.Scan(range, by)->pairs == expected);

  AdminClient admin(c.runtime, c.rpc, kv);
  const MembersResponse members = Decode<MembersResponse>(kv.Read(KvMethod::kMembers, Bytes(), by).value()).value();
  ORRERY_ASSERT(admin.Members(by)->members == members.members);
  ORRERY_ASSERT(admin.Identify(members.leader_store, by)->initialised);
  ORRERY_ASSERT(admin.GetStatus(members.leader_store, by)->region == kFirstRegion);
  ExerciseSession();
}

}  // namespace
}  // namespace orrery::releases

int main(int argc, char** argv) {
  using namespace orrery::releases;
  const std::map<std::string, void (*)(Connection&)> modes = {
      {"fill", Fill}, {"largest", PutLargest}, {"contend", Contend}, {"dump", DumpRaw}, {"exercise", Exercise}};
  ORRERY_ASSERT(argc == 3);
  Connect(argv[2], modes.at(argv[1]));
}
