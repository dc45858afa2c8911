#include "redis/table_walk.h"

namespace dhtd::redis {

void TableWalk::read_page() {
  dht::ListOptions wanted = options();
  wanted.deadline = kDeadline;
  wanted.with_values = false;
  wanted.only_own = view_ == View::cluster;
  service_.table.list(
      cursor_, wanted,
      listener::on_thread_of(host_, [self = shared_from_this()](std::error_code error, dht::TablePage page) {
        if (error == dht::Errc::invalid_argument) {
          self->reply().error("ERR invalid cursor");
          return self->finish();
        }
        if (error) return self->finish(error);
        self->cursor_ = page.next;
        self->take(std::move(page));
      }));
}

void TableWalk::finish(std::error_code error) {
  result_.error = error;
  std::exchange(handler_, nullptr)(std::move(result_));
}

}  // namespace dhtd::redis
