#include "storage/rocks/tree_memtable.h"

#include <rocksdb/memtablerep.h>

#include <atomic>
#include <cstddef>
#include <mutex>
#include <new>

#include "runtime/base/assert.h"
#include "storage/rocks/entry_tree.h"

namespace orrery {
namespace {

/// An EntryTree and its lock, which readers need only while it may still grow.
struct SharedTree {
  std::unique_lock<std::mutex> LockToRead() {
    return is_complete.load(std::memory_order_acquire) ? std::unique_lock<std::mutex>() : std::unique_lock(mutex);
  }

  EntryTree tree;
  std::mutex mutex;
  std::atomic<bool> is_complete = false;
};

class TreeIterator : public rocksdb::MemTableRep::Iterator {
 public:
  /// `is_locked`: the caller holds the tree's lock for as long as it uses the iterator.
  TreeIterator(SharedTree& shared, bool is_locked) : shared_(shared), is_locked_(is_locked) {}

  bool Valid() const override { return at_.entry != nullptr; }
  const char* key() const override { return at_.entry; }
  void Next() override { Move(&EntryTree::Next, at_); }
  void Prev() override { Move(&EntryTree::Previous, at_); }
  void Seek(const rocksdb::Slice& key, const char* /*entry*/) override {
    Move(&EntryTree::AtOrAfter, key.ToStringView());
  }
  void SeekForPrev(const rocksdb::Slice& key, const char* /*entry*/) override {
    Move(&EntryTree::AtOrBefore, key.ToStringView());
  }
  void SeekToFirst() override { Move(&EntryTree::First); }
  void SeekToLast() override { Move(&EntryTree::Last); }

 private:
  template <class Method, class... Arguments>
  void Move(Method method, Arguments... arguments) {
    const auto lock = is_locked_ ? std::unique_lock<std::mutex>() : shared_.LockToRead();
    at_ = (shared_.tree.*method)(arguments...);
  }

  SharedTree& shared_;
  const bool is_locked_;
  EntryTree::Cursor at_;
};

/// As the first base class, it is destroyed last.
class OwnStorage {
 public:
  explicit OwnStorage(void* storage) : storage_(storage) {}
  OwnStorage(const OwnStorage&) = delete;
  OwnStorage& operator=(const OwnStorage&) = delete;
  ~OwnStorage() { ::operator delete(storage_); }

 private:
  void* const storage_;
};

/// RocksDB destroys an iterator that it has asked for in an arena, but does not free it. The arena's type is not
/// public, so this one lives on the heap and frees itself.
class ArenaIterator final : private OwnStorage, public TreeIterator {
 public:
  static TreeIterator* Make(SharedTree& shared) {
    void* const storage = ::operator new(sizeof(ArenaIterator));
    return new (storage) ArenaIterator(storage, shared);
  }

 private:
  ArenaIterator(void* storage, SharedTree& shared) : OwnStorage(storage), TreeIterator(shared, false) {}
};

/// The iterator of one lookup, in storage that its memtable owns. It holds nothing, so it is correct whether RocksDB
/// deletes it or only borrows it; the interface does not say which.
class LookupIterator final : public TreeIterator {
 public:
  explicit LookupIterator(SharedTree& shared) : TreeIterator(shared, true) {}
  static void operator delete(void* /*storage*/) {}  // NOLINT(misc-new-delete-overloads): placement new makes it.
};

class TreeMemTable final : public rocksdb::MemTableRep {
 public:
  using MemTableRep::MemTableRep;

  void Insert(rocksdb::KeyHandle entry) override {
    const std::lock_guard lock(shared_.mutex);
    shared_.tree.Insert(static_cast<const char*>(entry));
    bytes_.store(shared_.tree.bytes(), std::memory_order_relaxed);
  }
  void MarkReadOnly() override { shared_.is_complete.store(true, std::memory_order_release); }

  bool Contains(const char* entry) const override {
    const auto lock = shared_.LockToRead();
    const ByteView key = EntryTree::InternalKeyOf(entry);
    const char* const found = shared_.tree.AtOrAfter(key).entry;
    return found != nullptr && EntryTree::InternalKeyOf(found) == key;
  }

  /// The key's type is not public either. The base class reads it, and asks the next function for an iterator.
  void Get(const rocksdb::LookupKey& key, void* argument, bool (*visit)(void*, const char*)) override {
    const std::lock_guard lock(shared_.mutex);
    is_looking_up_ = true;
    MemTableRep::Get(key, argument, visit);
    is_looking_up_ = false;
  }
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override {
    if (arena != nullptr) return GetIterator(arena);
    ORRERY_ASSERT(is_looking_up_);
    return ::new (lookup_) LookupIterator(shared_);
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    return arena != nullptr ? ArenaIterator::Make(shared_) : new TreeIterator(shared_, false);
  }

  uint64_t ApproximateNumEntries(const rocksdb::Slice& begin, const rocksdb::Slice& end) override {
    const auto lock = shared_.LockToRead();
    const uint64_t before = shared_.tree.Rank(begin.ToStringView());
    return std::max(shared_.tree.Rank(end.ToStringView()), before) - before;
  }
  size_t ApproximateMemoryUsage() override { return bytes_.load(std::memory_order_relaxed); }

 private:
  mutable SharedTree shared_;
  std::atomic<size_t> bytes_ = 0;
  // Guarded by the tree's lock.
  alignas(LookupIterator) std::byte lookup_[sizeof(LookupIterator)] = {};
  bool is_looking_up_ = false;
};

class TreeMemTableFactory final : public rocksdb::MemTableRepFactory {
 public:
  using MemTableRepFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& /*comparator*/,
                                          rocksdb::Allocator* allocator, const rocksdb::SliceTransform* /*prefixes*/,
                                          rocksdb::Logger* /*logger*/) override {
    return new TreeMemTable(allocator);  // Its total order serves seeks by prefix too.
  }
  const char* Name() const override { return "OrreryTreeMemTable"; }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemTableFactory() {
  return std::make_shared<TreeMemTableFactory>();
}

}  // namespace orrery
