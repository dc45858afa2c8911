// The commands of `dht`. Each prints its result to the standard output, or throws CommandError.
//
// Thread rule: the main thread calls one of them.
#pragma once

#include "invocation.h"

namespace dht_tool {

using CommandFunction = void (*)(const Invocation&);

// entries.cc
void run_get(const Invocation& call);
void run_put(const Invocation& call);
void run_del(const Invocation& call);
void run_expire(const Invocation& call);
void run_add(const Invocation& call);
void run_ls(const Invocation& call);
void run_watch(const Invocation& call);

// lock.cc
void run_lock(const Invocation& call);

// queue.cc
void run_queue(const Invocation& call);

// du.cc
void run_du(const Invocation& call);

// watch_prefix.cc
void run_watch_prefix(const Invocation& call);

// status.cc
void run_status(const Invocation& call);
void run_where(const Invocation& call);
void run_stop_next(const Invocation& call);

// members.cc
void run_join(const Invocation& call);
void run_leave(const Invocation& call);
void run_forget(const Invocation& call);
void run_recover(const Invocation& call);
void run_raise_protocol(const Invocation& call);
void run_set_copies(const Invocation& call);

// doctor.cc
void run_doctor(const Invocation& call);

// verify.cc
void run_verify(const Invocation& call);

// plan.cc
void run_plan_join(const Invocation& call);
void run_plan_leave(const Invocation& call);

// export.cc
void run_export(const Invocation& call);

// backup.cc
void run_backup(const Invocation& call);

// restore.cc
void run_restore(const Invocation& call);

// top.cc
void run_top(const Invocation& call);

// activity.cc
void run_slow(const Invocation& call);
void run_clients(const Invocation& call);

// import.cc
void run_import(const Invocation& call);

}  // namespace dht_tool
