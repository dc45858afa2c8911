// The commands of dht that use entries and files.
#include <dht/types.h>

#include "tool_parser.h"

namespace dht_tool {

void ToolParser::add_entry_commands() {
  command("get", run_get, "Print the value of an entry",
          "On a terminal a newline follows the value, and a hash, set, sorted set, list, stream or queue is a table; "
          "one above 8 KiB comes by pages. A pipe gets the stored bytes, up to 32 MiB.");
  key();
  json("Print key, version, TTL and value as JSON");
  flag("--table", call_.as_table, "Print a whole collection as a table, also into a pipe")->excludes("--json");
  option("--limit", call_.count, "N", "Print a page of about N elements (default on a terminal: 100)")
      ->check(up_to(1'000'000))
      ->excludes("--json");
  option("--cursor", call_.from, "NUMBER", "Begin where an earlier page has ended")
      ->check(check_not_empty)
      ->excludes("--json");

  command("put", run_put, "Store a value");
  key();
  option("VALUE", call_.value, "", "The value (default: all bytes of the standard input, unless it is empty)");
  option("--ttl", call_.ttl, "SECONDS", "The entry expires after this time (default: never)");
  flag("--keep-ttl", call_.keep_ttl, "Keep the entry's expiry")->excludes("--ttl");
  add_if_version();
  flag("--if-absent", call_.if_absent, "Only if the key has no entry")->excludes("--if-version");
  json("Print the new version as JSON");

  command("del", run_del, "Delete an entry, or all entries with a prefix",
          "It is not an error if there is no such entry. With --prefix the command is a flush: it needs the role of "
          "dhtd's --flush-role, and is not atomic. Ctrl-C stops it. 'dht ls PREFIX' shows what it would delete.");
  option("KEY", call_.key, "", "The key of the entry")->check(check_not_empty);
  database();
  add_if_version();
  option("--prefix", call_.prefix, "TEXT", "Delete all keys that begin with this text, which must not be empty")
      ->check(check_not_empty)
      ->excludes("KEY", "--if-version");
  flag("--json", call_.json, "Print the number of deleted entries as JSON")->needs("--prefix");

  command("expire", run_expire, "Give an entry a new TTL, and keep its value",
          "The entry gets a new version. The exit code is 1 if the key has no entry.");
  key();
  option("TTL", call_.ttl, "SECONDS", "The entry expires after this time, such as 90 or 5m")->required();
  add_if_version();
  json("Print the new version and TTL as JSON");

  command("add", run_add, "Add to a counter, and print the sum", "An absent key counts as 0.");
  key();
  option("AMOUNT", call_.amount, "", "An integer, which may be negative (default: 1)");
  option("--ttl", call_.ttl, "SECONDS", "A new counter expires after this time (default: never)");
}

void ToolParser::add_lock_command() {
  command(
      "lock", run_lock, "Run a command while holding a lock",
      "dht waits for the lock, renews it while the command or any of its descendants runs, and exits with the "
      "command's exit code. The command gets the fencing token in $DHT_FENCING_TOKEN. If the lock cannot be renewed, "
      "dht ends all these processes before the lock expires, and exits with 76. If another holder still has the lock "
      "after --timeout, dht exits with 75. In the crontab of several hosts, this runs a daily job on one of them:\n"
      "  dht -q lock --timeout 0 --hold 12h lock:report -- make-report");
  key();
  // `parse` takes the words after -- away, so CLI11 sees only a command without it.
  option("COMMAND", call_.locked_command, "", "The program and its arguments, after --")->check([](const std::string&) {
    return "write -- before it";
  });
  option("--ttl", call_.lock_ttl_s, "SECONDS", "How long the lock outlives a holder that has crashed (default: 15)")
      ->check(check_lock_ttl);
  option(
      "--hold", call_.lock_hold_s, "SECONDS",
      "Keep the lock for at least this time after taking it, even if the\ncommand ends, fails or crashes (default: 0)")
      ->check(check_lock_hold);
  option("--linger", call_.lock_linger_s, "SECONDS",
         "How long to wait for processes that outlive the command, before\ndht ends them and fails (default: 60)")
      ->check(check_seconds);
}

void ToolParser::add_queue_command() {
  command("queue", run_queue, "Show the jobs and workers of a queue, or revive its dead letters",
          "The queue is one of dht::Queue or /queue/KEY, and an absent key counts as empty. For a list or stream of a "
          "Redis client, use 'dht get'. The columns:\n"
          "  READY    jobs that are due, including those whose lease has ended\n"
          "  DELAYED  jobs that are due later\n"
          "  LEASED   jobs that a worker has\n"
          "  DEAD     jobs that have used up their attempts\n"
          "  OLDEST   how long the next job has been due\n"
          "  WAITING  programs and nodes whose workers wait for a job");
  key();
  flag("--dead", call_.lists_dead_letters, "List the dead letters, the lowest id first");
  option("--limit", call_.count, "N", "Stop after N dead letters")->check(up_to(1'000'000'000))->needs("--dead");
  option("--revive", call_.receipt, "RECEIPT", "Make this dead letter due again, with new attempts")
      ->check(check_not_empty)
      ->excludes("--dead");
  flag("--revive-all", call_.revives_all, "Revive all dead letters, in batches")->excludes("--dead", "--revive");
  json("Print the counts, each dead letter, or the number of revived ones as JSON");
}

void ToolParser::add_lookup_commands() {
  command("ls", run_ls, "List keys, in no particular order unless you give --sort",
          "Control characters and backslashes are printed as \\xHH.");
  option("PREFIX", call_.prefix, "", "Only keys that begin with this text");
  database("The database: 0 to 15 (default: 0; with --json all entries, with the\nkeys that they have in an export)");
  flag("--values", call_.with_values, "Print a tab and the value after each key");
  flag("--sort", call_.sorts, "Sort the keys by their bytes. Refused for more than 50,000 keys or 4 MiB");
  option("--limit", call_.limit, "N", "Stop after N entries");
  json("Print a line of JSON for each entry");

  command("du", run_du, "Show the entries and bytes of each prefix or hash tag, the largest first",
          "A prefix ends at the first separator after PREFIX. The bytes are those of keys and values, in one copy. The "
          "command reads all these entries, but only the size of a large collection.");
  option("PREFIX", call_.prefix, "", "Only keys that begin with this text");
  database("Only this database (default: all; 0 with PREFIX, or if the token has a prefix)");
  option("--separators", call_.separators, "TEXT", "Each of these characters ends a prefix (default: /:)")
      ->check(check_ascii);
  flag("--tags", call_.by_tags, "Add up by {tag} instead, and show the partition of each")->excludes("--separators");
  option("--limit", call_.count, "N", "Show the N largest prefixes or tags (default: 20)")->check(up_to(1'000'000));
  json("Print the figures as JSON");

  command("watch", run_watch, "Print an entry, or the entries with a prefix, and then each change",
          "With KEY, a line is the value. An absent entry is an empty line, and of several quick changes only the last "
          "may\n"
          "be printed. With --prefix no change is left out, and a line is one of these, with tabs between its parts:\n"
          "  put KEY VALUE\n"
          "  erase KEY CAUSE\n"
          "  synced TOKEN    all present entries are printed\n"
          "  reset           changes are lost, and all entries follow again");
  option("KEY", call_.key, "", "The key of the entry")->check(check_not_empty);
  option("--prefix", call_.watched_prefix, "TEXT", "Watch all keys that begin with this text")->excludes("KEY");
  database();
  option("--from", call_.from, "TOKEN", "Resume an earlier watch, and do not print the present entries")
      ->check(check_not_empty)
      ->needs("--prefix");
  option("--count", call_.count, "N", "Stop after N lines (default: never)")->check(up_to(1'000'000'000));
  json("Print lines of JSON: those of GET /watch, or the entry, which has the\nversion \"0\" if it is absent");

  command("where", run_where, "Show which members hold a key");
  key();
  json("Print the answer of /dht/where");
}

void ToolParser::add_file_commands() {
  command(
      "export", run_export, "Write all entries to a file",
      "The file has the entries of one instant. That needs the role observe, and room for the entries twice. Only a "
      "complete export replaces the file.");
  option("FILE", call_.file, "", "The file, or - for the standard output")->required()->check(check_not_empty);
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text, in all databases");
  add_plain();
  last_->add_flag("--consistent")->description("Write the entries of one instant (the default)")->excludes("--plain");
  flag("--salvage", call_.is_salvage,
       "Write only what the damaged member at --server can still read of the\npartitions of which it is the primary")
      ->excludes("--consistent");
  flag("--force", call_.force,
       "Also replace a file that is no export, an export of another cluster\nor of twice the entries, or with "
       "--salvage any export");

  command("backup", run_backup, "Add a dated export to a directory, and delete the oldest ones",
          "The file has the entries of one instant, and is verified and synced. That needs the role "
          "observe. Only backups of the same cluster and prefix are deleted, and only "
          "after a success. The command prints the name of the new file.");
  option("DIR", call_.file, "", "The directory; it is created if it is missing")->required()->check(check_not_empty);
  option("--keep", call_.keep, "N", "Keep this many backups, with the new one (default: all)")->check(up_to(1'000'000));
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text");
  last_->add_flag("--all-databases")
      ->description("Apply --prefix, or the token's prefix, to all databases (the default)");
  add_plain();
  add_least_members("Wait up to --timeout for at least N members, up or down");
  flag("--allow-fewer", call_.allows_fewer_members,
       "With only a majority of --members: write the file, delete nothing,\nand exit with 8")
      ->needs("--members");
  flag("--force", call_.force, "Also delete old backups if the new one has less than half their entries");
  option("--metrics-file", call_.metrics_file, "FILE",
         "Write the new file's time and size for Prometheus' node exporter");

  command("restore", run_restore, "Write the newest backup of a directory into the cluster",
          "If the newest backup is damaged, empty or much smaller than an older one, or if the directory has several "
          "clusters or prefixes, the command lists the files and exits with 5. It deletes nothing, and prints each key "
          "that keeps another value than the file has. It may be interrupted and repeated.");
  option("DIR", call_.file, "", "The directory of dht backup, or one of its files")->required()->check(check_not_empty);
  add_rule("When to write an entry, as for dht import");
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text")->check(check_not_empty);
  database("Only the entries of this database (default: all)");
  add_least_members("Wait up to --timeout for at least N members, up or down");
  flag("--dry-run", call_.is_dry_run, "Print what would happen to each key, and change nothing");
  flag("--restart-ttl", call_.restart_ttl, "Give each entry the TTL that it had left at the backup");

  command(
      "import", run_import, "Write the entries of a file into the cluster",
      "The file is an export, JSON lines with \"key\" and \"value\", a JSON object, CSV with the title row key,value,\n"
      "or the output of 'consul kv export' or 'etcdctl get -w json'.\n"
      "With --key-field it is CSV with any titles, or JSON records in an array or on lines:\n"
      "  dht import customers.csv --key-field id --key-prefix customer:\n"
      "The whole file is checked first. An import deletes nothing, and may be interrupted and repeated.");
  option("FILE", call_.file, "", "The file, or - for the standard input")->required()->check(check_not_empty);
  option("--key-field", call_.records.key_field, "NAME",
         "Store each row or JSON object as one entry. This column or field has\nits key, which must be unique")
      ->check(check_not_empty);
  option("--key-prefix", call_.records.key_prefix, "TEXT", "Put this text before the key of each record")
      ->needs("--key-field");
  choice("--as", call_.records.form, "json|hash", "Store each record as a JSON object, or as a hash (default: json)")
      ->needs("--key-field");
  add_rule(
      "When to write an entry. absent: if the key has no entry. newer: also\nif the file's entry was written later "
      "than the cluster's\n(default: as absent, but fail if a key keeps another value)");
  choice(
      "--format", call_.reading, "entries|object|etcd|consul|csv|tsv|copy",
      "How to read the file. entries: objects with a plain key and value, also inside\nanother object. etcd: the same, "
      "both in base64. consul: the value in base64.\n"
      "object: each name of one object is a key. csv: each row below the title row\nis an entry, and quotes enclose "
      "fields. tsv: the same with tabs, and quotes\nare text. copy: as tsv, with the backslash escapes of PostgreSQL's "
      "COPY\n"
      "and mysql --batch (default: as the file looks)");
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text");
  database("Only the entries of this database (default: all)");
  flag("--check", call_.only_check, "Only check the file; needs no cluster");
  flag("--dry-run", call_.is_dry_run, "Print the keys that would be created or overwritten, and change nothing")
      ->excludes("--check");
  flag("--partial", call_.is_partial, "Also take a filtered export, or a listing that has further pages");
  flag("--no-checksum", call_.no_checksum, "Also take an export that lacks its last line, or that was changed");
  flag("--restart-ttl", call_.restart_ttl,
       "Give each entry the TTL that it had left at the export\n"
       "(default: keep each expiry time, and skip expired entries)");
}

}  // namespace dht_tool
