// simulate: runs a whole cluster in one thread on virtual time, with clients and faults, and checks the properties
// below. The seed decides everything, so the same seed always gives the same run.
//
//   const auto report = dht::testing::simulate({.seed = 7});
//   if (report.ending != dht::testing::Ending::clean) std::cerr << report.property << ": " << report.reason;
//
// First some nodes found a cluster of their own, while names, network and processes fail. They must be in one cluster
// in the end, and never in two (`one cluster`). Then the simulation proper begins, with another cluster.
//
// Some clients use a few hot keys of the cluster. Other clients use their own keys through a joining node: before,
// during and after the join. Nodes join, leave, crash and come back while the network fails. Then all faults end, and
// the cluster must come to rest and serve every key on every member. The properties:
//
//   one cluster          nodes with the same list of names are in one cluster
//   linearizable         every key's history is linearizable, also if entries end
//   exact counters       the results of a counter's increments differ and grow, and no acknowledged increment is lost
//   whole transactions   a token that transactions move between keys is in exactly one place at each moment
//   exact edits          edits of hashes and sets are linearizable, and answer as a model does
//   exact collections    the answers about a large collection fit one serial order of a model without pages
//   watched collections  all reads and events of one version of a collection agree
//   sound trees          at rest each page is reachable exactly once, and all counts are right
//   garbage goes         at rest each copy frees the pages of deleted collections within a minute
//   hidden pages         no watch shows a page, and no count includes one
//   whole listings       an entry that nobody changes is listed exactly once, even if its partition moves
//   gapless watches      a watch delivers each committed change once and in order, or a reset
//   own events           each change of a transaction in a group has an event, with the value and version of its result
//   no needless reset    no watch is reset unless a node with a disk restarts, or entries are lost
//   equal mirrors        at rest a mirror has exactly the entries of the table
//   consistent exports   an export has each transaction whole, and no write of a client without its earlier ones
//   delivered messages   no message arrives twice, or after it was refused; a subscription gets each later acknowledged
//                        message in its publisher's order, or ends
//   no needless gap      without a fault no subscription ends
//   durable syncs        with group commit a sync completes only when its batch is on the disk
//   storage contract     a `disk_storage` returns what was written, and after a restart has all that was synced
//   growing tokens       each holder of a lock has a higher version than the earlier ones, even after a loss of data
//   grace                a node that begins to serve ends no older entry for two leases
//   bounded expiry       no entry is read or listed five leases after its expiry, also after an outage of minutes
//   ended entries go     at rest no copy keeps an entry whose time is over, even if nobody reads the entry
//   minimum of copies    no short partition is served; entries are lost only with as many holders as the minimum
//   automatic minimum    it rises only with three holders of each partition, and falls only when a member goes for good
//   one primary          at most one node serves a partition at any instant
//   one owner            no two nodes own a partition, terms grow, and a node outside its cluster owns nothing
//   no lease while down  a node that the newest map calls down holds no lease
//   one chain            maps of one revision are the same everywhere, and neither revision nor leader term goes back
//   sound maps           every map that a node adopts keeps the invariants of a cluster map
//   sound messages       no node sends a malformed message, and no map gives a node an impossible role
//   lawful answers       an operation is answered only with what its contract allows
//   answered once        every handler is called exactly once
//   joins stay at home   a join that has found its host in the cluster does not follow that host out of it
//   even spread          at rest the members' numbers of copies and primaries differ by one at most, if zones allow
//   zones apart          at rest each partition is in as many zones as possible; of three or more zones, none has a
//                        majority of the voters
//   equal copies         at rest every backup has exactly the entries of its primary
//   one process          of two processes with copies of one directory, the second never serves while the first does
//   suspect copies wait  before `return_patience` no partition continues without a holder that has all its writes
//   progress             after the faults the cluster comes to rest, and every operation on every member succeeds
//   excuses have causes  a check is waived only after an explicit option, a person's force or a broken assumption
//
// Every kind of run also has transactions over several partitions, beside plain operations on the same keys.
// The properties:
//
//   strictly serializable  transactions, gets, writes, listings, counts, synced mirrors and consistent exports fit one
//                          serial order, which agrees with real time
//   hidden intents         no listing, count or watch shows an entry in which a partition keeps its transactions
//   transactions end       at rest no copy has an intent or a decision, and no status names an intent
//
// A *liveness run* is the second kind of run. A healthy cluster gets one frozen fault for tens of leases, and sometimes
// a crash, while probes put and get keys through every member. The properties of maps, answers and histories above
// hold, and these:
//
//   served in time       each key with a copy on a healthy member is served through every healthy member within three
//                        leases, or five if the leader is sick
//   ready means serving  the same holds through a sick member while it is ready
//   released requests    a request to a primary that went silent is answered within a lease after the failover
//   copies restored      missing copies are restored while the fault lasts; on disk after `return_patience`
//   no flapping          after that, the map changes rarely
//   true symptoms        `NodeStatus::symptoms` names the fault and nothing else, and is empty after healing
//   no false alarm       without a fault, or with all disks slow, every member keeps its lease and its copies;
//                        without a fault the watchdog of copies never fires
//
// A *room run* has well-filled members with unequal memory limits or disks, and one large partition. Members crash,
// restart, join and leave, disks shrink, and connections break during copies. In the end there is room again. The
// properties of maps, answers and histories hold, and these:
//
//   copies fit           no copy fills a member above the level for its purpose (dht/space.h), and no disk runs out
//   rest without room    the map comes to rest, and joins end, even if copies fit nowhere
//   copies return        when there is room again, each partition gets all its copies
//   old copies stay      a learner that ends its catch-up keeps its old copy while the partition lacks a copy
//   whole copies         no map counts on a partial copy, neither as a holder's nor as an old copy
//
// A *skew run* is a room run with several heavy tags, which grow, shrink and vanish. Faults also hit the exchanges that
// even out the bytes. In the end the table stops changing, and these properties hold, too:
//
//   exchanges end        the map comes to rest, no copy returns to a member that has given it, except the light one of
//                        a failed exchange, and at most half of all bytes move
//   zones stay           no partition ends in fewer zones
//   no needless move     nothing moves for a short wave of entries, or while all members are near their shares
//
// In a *damage run* bits flip on one or two disks, and an operator does what the status says. The properties of maps,
// answers and histories hold, and these:
//
//   damage ends no process       a damaged member keeps running
//   damage is found              after a scrub no copy has a flipped bit that the status does not name
//   damage loses nothing         no read takes a damaged entry for an absent one
//   safe replacement             a directory is called replaceable only if each partition has another whole copy
//   damage is repaired           the cluster gets all its copies back, unless a last copy is damaged
//   readable entries are served  a damaged last copy refuses only the damaged keys
//
// In a third of the damage runs one member replaces its directory by itself. Its disk may be nearly full, its clock
// wrong, and its seed addresses stale or behind one name. All copies return, the old files go, and these hold:
//
//   safe replacement     files are set aside only if the new member can join, and go only beside the minimum of copies
//   no false notice      `possible_loss` stays empty
//
// In a twelfth of the damage runs backups get patches for bases that their storage has lost or changed. Each copy must
// end with the right value, and must keep its role.
//
// In one damage run of 24 nothing is damaged. The keys have close places in the scan order, and members join and leave:
//
//   sound copies are equal   no scrub finds a difference
//
// In a sixth of the damage runs one of three copies has wrong values with right checksums, and a scrub has found that.
// Members then restart, pause, drain, join and leave, one fault at a time, or several stop together. In the end the
// disk is replaced:
//
//   no wrong value   no read and no new copy gets one, except for a lease after the wrong copy had to take over
//   a difference stays listed   the status names the member as long as it has a wrong copy
//   differences block nothing   all copies return, and backups answer reads again after the replacement
//
// A *disk run* has three copies, a minimum of two, and one arbitrary disk. This disk loses synced writes, returns to an
// earlier state, flips a bit, or becomes unreadable or slow. All nodes lose power, and some boot late. Histories are
// linearizable, unless a node stays away for `return_patience` and `possible_loss` is set. Also:
//
//   copies stay          a damaged or slow member keeps each copy until another member has replaced it
//   safe replacement     files are set aside only if each partition has two other holders
//   slow disk relieved   a slow member is named, gives its primaries away, and gets them back after the fault
//   fork is told         a member that returns with a forgotten map is kept apart, and named in a lasting warning
//   progress             all copies return, and old files go; only a last copy after a crash needs an operator
//   no false notice      `possible_loss` stays empty if all members return in time
//
// In a *twin run* copies of data directories start at any moment, or one wall clock jumps while members restart. The
// originals stay linearizable beside copies with seeds of their own, and if a copy replaces a silent original. Also:
//
//   confined drills      copies with seeds of their own send only probes to the originals, and end none of them
//   one process          two processes of a member never hold leases of one leader
//   chains apart         nodes that had different maps of one revision never share a later map
//   one wrong clock      with three or more voters no entry expires early, and the time does not go back
//
// In a *leaver run* the table is empty or tiny, and all nodes have one `join` list. They may first bootstrap several
// clusters. Unused ones must join, and of two used ones exactly one must serve until an operator merges them.
// Then members leave or are force-removed, and keep running. Others restart, or fail to step aside. In the end all must
// be able to join again. Beside `linearizable`, `one owner` and `progress`:
//
//   members stay         no member leaves its cluster unasked, and no used cluster joins an unused one
//   leavers stay alone   a node that has left stays alone until it is restarted or told to join
//
// In a *request run* joins, leaves, step-asides and recoveries reach nodes in every state, and faults make them fail.
// Then a new node must be able to join, and members to leave. The properties of leaver runs hold, and for these
// requests also `answered once` and `lawful answers`.
//
// In a *failover run* members and clients write, each write to a key of its own. Half of the runs have one fault in a
// healthy cluster. The others have many, and often old connections or tiny budgets for write records. Every eighth
// seed goes on with a new cluster, in which the primary of a busy counter fails under a burst of increments.
//
//   true outcomes        no write is applied twice, a success has its true result, and a refused write is never applied
//   known outcomes       after one fault, each surviving sender that waits learns the outcome, even of a large result
//   own events           as above; half of the runs have a watch
//   no late write        a write that is absent after a takeover stays absent when the paused primary continues
//   cheap questions      no write in doubt makes a primary read all its records, or a client look at all its requests
//
// In a *rollout run* each process gets a new address, and each machine caches names for up to 30 s. Durable members are
// restarted in turn, each as soon as the previous one is ready, and sometimes beside a dead member. Or workers in
// memory, all with the same options, scale between one and five. Beside `linearizable` and `progress`:
//
//   unnoticed rollout    no request through a ready node fails, or waits for more than two leases
//   one cluster          no process bootstraps a second cluster, so no partition has two owners
//   whole stop           if all members stop together, none waits for another one
//
// In an eighth of the rollout runs three members stop soon after their last transaction, and while entries expire:
//
//   an idle stop keeps all holders   the two members that have stopped first serve every key
//
// In a *read run* every member reads a few busy keys all the time. Copies move and change in number, while members get
// their messages late, pause and restart. The properties of maps, answers and histories hold.
//
// In a *restart run* three or four nodes have the default options, with or without disks and seed addresses. They are
// killed, stopped, paused and started in any order, and may lose their member files or one disk. Or a single node on
// disk grows to three. Beside `progress`, without an operator:
//
//   no empty table       no node begins an empty table while it knows the address of a member
//   no entry is dropped  each write stays in the table that has acknowledged it, and reaches no other one
//
// In a *caller run* two nodes get bursts of transactions that share no key, or only one. Some callers have conditions
// that fail, cancel, hang up or have short deadlines. One member may be paused, or its disk may hang. Beside `true
// outcomes`, `whole transactions` and `answered once`:
//
//   own answers          a caller that waits gets its own result or its own error, whatever the other callers do
//   own deadlines        each caller is answered by its own deadline
//   no starvation        without a fault each call takes less than an eighth of a lease
//   confined stalls      so does each call in partitions without a copy on the member that stands still
//   no late write        a write stays absent if its caller has hung up on a paused node, and has found it absent
//   merged callers       without a fault the nodes merge some transactions
//
// In three runs of ten each node has two event loops, as in dhtd: one for its membership and one for its data. They
// fall behind independently. A member whose data loop stands still is failed over within four leases, or five if it
// leads.
//
// A failed assertion inside a node ends the whole process, as with a real node.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <dht/scheduler.h>
#include <dht/testing/cluster.h>
#include <dht/testing/faults.h>

namespace dht::testing {

enum class RunKind : std::uint8_t {
  /// About 20 % liveness runs, 8 % room runs, and 2 to 4 % of each later kind, unless `faults` or `nodes` is set.
  any,
  chaos,
  liveness,
  room,       ///< always of small sizes; `any` draws no room run if `on_new_process` is set
  damage,     ///< bits flip on the disks; always of small sizes
  twins,      ///< copies of data directories start beside the originals, and wall clocks jump; always of small sizes
  leavers,    ///< former members keep running beside an empty or tiny table; always of small sizes
  requests,   ///< joins, leaves and step-asides reach nodes in every state, and fail; always of small sizes
  disks,      ///< one disk does anything, beside power cuts and late boots; always of small sizes
  failovers,  ///< primaries fail under writes, whose senders must learn the outcomes; always of small sizes
  rollouts,   ///< nodes restart at new addresses behind cached names, and workers scale; always of small sizes
  skews,      ///< room runs with heavy tags that grow, shrink and vanish
  reads,      ///< backups answer reads of busy keys while they lose their roles, and hear of it late
  restarts,   ///< nodes with the default options restart in any order; `any` begins every third seed with such a run
  callers,    ///< nodes merge the transactions of unrelated callers; `any` ends every 16th seed with such a run
};

enum class RunSizes : std::uint8_t {
  any,       ///< the defaults for one seed in a hundred, unless `faults` or `nodes` is set
  small,     ///< few partitions, and random timers and limits
  defaults,  ///< the partitions, timers and limits of a default NodeOptions; such a run takes seconds
};

struct SimulationOptions {
  std::uint64_t seed = 1;
  /// The faults that may be injected into a chaos run. Each run draws some of them.
  FaultSet faults = FaultSet::all();
  /// The number of members at the start. If it is zero, each run draws a number from 1 to 5. A liveness run has
  /// at least 3, or 4 if its fault needs them.
  std::size_t nodes = 0;
  /// Gets a line for each event: the setting, faults, joins and leaves, revisions of the map, the nodes' logs.
  /// May be empty.
  std::function<void(std::string_view line)> trace{};
  /// As in ClusterOptions, for example to wrap a part. It is not called for the nodes that first found a cluster of
  /// their own. May be empty.
  std::function<std::shared_ptr<void>(const NewProcess& process)> on_new_process{};
  RunKind kind = RunKind::any;
  RunSizes sizes = RunSizes::any;
  /// Makes the run a liveness run with this fault, whatever `kind` says.
  std::optional<FrozenFault> frozen_fault{};
  /// The partitioner of every node, or null for the default.
  const Partitioner* partitioner = nullptr;
  /// A durable storage of your own, for each node with a disk. Not every seed has disks. A violation is reported as the
  /// property `storage contract`, and does not end the process.
  DiskStorage disk_storage{};
};

enum class Ending {
  clean,
  wrong_answer,  ///< something that must never happen did
  stall,         ///< something that must happen did not
};

/// Counts the transactions over several partitions in a run.
struct TransactionCounts {
  std::uint64_t commits = 0;  ///< those that wrote, and were acknowledged
  std::uint64_t wounds = 0;   ///< as in `NodeMetrics`, of the processes that run in the end
  std::uint64_t grouped = 0;  ///< as in `NodeMetrics`, of the same processes
};

struct SimulationReport {
  Ending ending = Ending::clean;
  std::string property{};  ///< the property that does not hold, by its name in the list above
  std::string reason{};    ///< what happened, in a sentence
  std::string detail{};    ///< further lines, such as the history of the key; may be empty
  Duration virtual_time{0};
  std::size_t operations = 0;  ///< of clients
  std::size_t undecided = 0;   ///< keys whose history could not be judged within the limits of the search
  FaultCounts faults{};
  std::uint64_t fingerprint = 0;   ///< a hash of all histories; the same for equal runs
  std::uint64_t backup_reads = 0;  ///< the gets among `operations` that a backup has answered
  TransactionCounts transactions{};
  std::set<std::string> excuses{};                    ///< the names of the excuses with which the run has waived checks
  std::map<std::string, std::uint64_t> tree_cases{};  ///< how often the run has reached each case of large collections
};

SimulationReport simulate(const SimulationOptions& options);

}  // namespace dht::testing
