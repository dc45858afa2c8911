// Each line with a comment must get a message from the compiler, which has the text of the comment.
#include <dht/asio.h>
#include <dht/lock.h>

void misuse(asio::io_context& loop, dht::Table& table) {
  const dht::AsioScheduler scheduler{loop};  // built with another version of Asio
  // NOLINTNEXTLINE(bugprone-unused-raii): this is the misuse
  dht::Lock{table, "lock"};               // Lock(dht::Table&
  dht::Lock::try_acquire(table, "lock");  // try_acquire(dht::Table&
}
