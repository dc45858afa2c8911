// Suppressions for the thread sanitizer. The system's RocksDB is not instrumented: the sanitizer sees its reads and
// writes but not its locks, and reports races that do not exist. So reports from inside RocksDB are suppressed, and
// reports from our own code are not.
// Strings count as inside: if one thread of RocksDB appends to another's batch, the report lacks the frames of RocksDB.
// So do two calls into RocksDB that end with a tail call, which removes its frame.
#if defined(__SANITIZE_THREAD__)
extern "C" const char* __tsan_default_suppressions();
extern "C" const char* __tsan_default_suppressions() {
  return "called_from_lib:librocksdb.so\n"
         "race:librocksdb.so\n"
         "mutex:set_rocksdb_threads\n"
         "race:std::default_delete<rocksdb::DB>\n"
         "race:std::__cxx11::basic_string*::_M_\n";
}
#endif

// For the leak sanitizer: RocksDB does not free its new, empty write buffer if the disk fails during the switch to it.
extern "C" const char* __lsan_default_suppressions();
extern "C" const char* __lsan_default_suppressions() { return "leak:rocksdb::DBImpl::SwitchMemtable\n"; }
