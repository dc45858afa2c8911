// simulate: one run of server_sim. Clients speak HTTP and the Redis protocol to servers on simulated nodes, first with
// faults and then without. The properties:
//
//   constant sum        transfers keep the sum of their accounts, in each atomic read and at the end
//   applied once        an acknowledged write is applied once, a refused one never, and any other at most once
//   whole transactions  the commands of an EXEC fail together, except for a script's own error; an MSET is whole
//   linearizable        the transfers of a bank have one order, and a request sees all that was answered before it
//   ordered pipelines   the Redis commands of one connection and slot take effect in their order
//   safe renames        a rename loses no value, write or expiry, and only one rename of a value succeeds
//   safe renewals       a script over several slots renews the locks that it reports, and none of another owner
//   answered once       no reply lacks a request, and only a node that stops or has left closes a connection
//   answered in order   each reply fits its request
//   answered in time    a request with none before it is answered within its deadline
//   lawful answers      each error is one that a fault may cause
//   one thread          only its own thread wakes a session
//   nothing in flight   a server without clients holds no request, operation, script or request memory
//   progress            after the faults the cluster comes to rest, and each kind of request succeeds on each member
//
// In every fourth run, further clients share keys:
//
//   own notifications     each acknowledged change gives its keyspace notifications, and a refused one gives none
//   exact WATCH           EXEC fails after any change of a watched key, and answers null only after a change
//   serializable scripts  a script that computes a key sees the entries of one moment, even if it only reads or fails
//   true replies          a script gets its reply although its primary crashes, if the failover ends in time
//   no starvation         in a healed cluster, each client of a shared key gets its turn
//
// In three runs of four, further clients edit collections with tiny pages, also in MULTI and in scripts:
//
//   exact collections  the replies fit one serial order of a model
//   sound trees, garbage goes, hidden pages   as in simulation/trees/sound_trees.h
//
// In three runs of eight, further clients send pipelines that read each other's keys:
//
//   ordered connections  the requests of a connection take effect in their order, except two reads or two EVALs
//
// In three runs of eight, further clients use lists, sorted sets, streams and /queue as queues, and some hang up:
//
//   no element lost      unless its client's node crashes, the reply is written or OUTCOMEUNKNOWN, or the node logs it
//   no element doubled   one pop gets an element, and only from a key that it was pushed or moved to
//   elements in order    no pop passes an element over, unless that may be on its way back from a client that has gone
//   exact priorities     a pop of several keys takes from the first one that has an element
//   true empty replies   a pop or take finds nothing only after its timeout, and if its keys may have been empty
//   no job doubled       a job has one id, and one worker gets each attempt
//   first in, first out  the first attempts of jobs without a delay follow the order of the pushes
//   one ack              one ack of a job succeeds, with the last receipt, and no delivery follows it
//   no idle waiter       at rest each job is acknowledged, no client waits beside an element, and waiters send nothing
#pragma once

#include "../outcome.h"

namespace sim::server {

/// Uses `seed`, `faults`, `nodes` and `trace` of the options.
Report simulate(const dht::testing::SimulationOptions& options);

}  // namespace sim::server
