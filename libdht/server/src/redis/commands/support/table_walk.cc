#include "redis/commands/support/table_walk.h"

namespace dhtd::redis {

void TableWalk::read_page() {
  dht::ListOptions wanted = options();
  wanted.deadline = context_.service.deadline();
  wanted.with_values = takes_values();
  wanted.summarizes = true;
  wanted.only_own = view_ == View::cluster;
  context_.table.list(
      cursor_, wanted,
      listener::on_thread_of(context_.host, [self = shared_from_this()](std::error_code error, dht::TablePage page) {
        if (error == dht::Errc::invalid_argument) {
          self->reply().error("ERR invalid cursor");
          return self->finish();
        }
        if (error) return self->finish(error);
        self->cursor_ = page.next;
        if (!self->context_.database.has_prefix() && !self->takes_reserved_keys()) {
          const auto is_reserved = [](const dht::ListedEntry& one) { return access::Database::is_reserved(one.key); };
          if (std::erase_if(page.entries, is_reserved) != 0) self->has_skipped_keys_ = true;
        }
        self->take(std::move(page));
      }));
}

bool TableWalk::count_memory(std::size_t bytes) {
  listener::MemoryShare& memory = context_.host.memory();
  counted_bytes_ += bytes;
  return memory.collect(bytes) || (counted_bytes_ <= listener::kSmallRequestBytes && !memory.is_closed());
}

void TableWalk::finish(std::error_code error) {
  context_.host.memory().release_collected(counted_bytes_);
  on_finish(error);
  result_.error = error;
  std::exchange(handler_, nullptr)(std::move(result_));
}

}  // namespace dhtd::redis
