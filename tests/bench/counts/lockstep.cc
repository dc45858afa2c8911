// A library that is preloaded into a dhtd under callgrind, so that lockstep.py decides when its event loops run.
//
// Each event loop connects to the socket DHT_LOCKSTEP_SOCKET, and passes its epoll descriptor. The node runs freely
// until the first command. From then on its clocks stand still, and a loop that would sleep waits for a command. The
// loop sends one byte whenever it begins to wait. Random seeds follow from DHT_LOCKSTEP_SEED.
//
// The state is global because the functions replace those of the C library. All of them are thread-safe.
#include <array>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

namespace {

std::array<timespec, CLOCK_BOOTTIME + 1> frozen_clocks;
std::atomic<bool> is_frozen;
std::atomic<std::uint64_t> random_bytes;
thread_local int driver = -1;
thread_local bool is_held = false;

void require(bool holds, const char* what) {
  if (holds) return;
  std::perror(what);
  std::_Exit(1);
}

const char* variable(const char* name) {
  const char* const value = std::getenv(name);
  require(value != nullptr, name);
  return value;
}

void connect_to_driver(int epoll) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::strncpy(address.sun_path, variable("DHT_LOCKSTEP_SOCKET"), sizeof address.sun_path - 1);
  driver = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  require(connect(driver, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "lockstep: connect");

  pid_t thread = gettid();
  iovec data{&thread, sizeof thread};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof epoll)> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_len = CMSG_LEN(sizeof epoll);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  std::memcpy(CMSG_DATA(header), &epoll, sizeof epoll);
  require(sendmsg(driver, &message, 0) > 0, "lockstep: sendmsg");
}

void freeze_clocks() {
  if (is_frozen) return;
  for (std::size_t clock = 0; clock < frozen_clocks.size(); ++clock)
    syscall(SYS_clock_gettime, clock, &frozen_clocks[clock]);
  is_frozen = true;
}

/// Executes commands until the loop may run. Each takes two system calls, which the driver subtracts.
void wait_for_step() {
  for (char command = 0; command != 's'; is_held = true) {
    require(!is_held || syscall(SYS_write, driver, ".", 1) == 1, "lockstep: write");
    require(syscall(SYS_read, driver, &command, 1) == 1, "lockstep: the driver has ended");
    if (command == 'h') freeze_clocks();
    if (command == 'i') CALLGRIND_START_INSTRUMENTATION;
    if (command == 'd') CALLGRIND_DUMP_STATS;
  }
}

}  // namespace

extern "C" {

int epoll_wait(int epoll, epoll_event* events, int most, int timeout_ms) {
  if (timeout_ms != 0) {
    if (driver < 0) connect_to_driver(epoll);
    std::array<pollfd, 2> sources{{{driver, POLLIN, 0}, {epoll, POLLIN, 0}}};
    if (!is_held) poll(sources.data(), sources.size(), timeout_ms);
    if (is_held || sources[0].revents != 0) wait_for_step();
  }
  return epoll_pwait(epoll, events, most, 0, nullptr);
}

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const auto index = static_cast<std::size_t>(clock);
  if (!is_frozen || index >= frozen_clocks.size()) return static_cast<int>(syscall(SYS_clock_gettime, clock, now));
  *now = frozen_clocks[index];
  return 0;
}

time_t time(time_t* seconds) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (seconds != nullptr) *seconds = now.tv_sec;
  return now.tv_sec;
}

/// Asio sets an absolute time only for a timer that is due. Other timers never expire while the clocks stand still.
int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* before) noexcept {
  const itimerspec never{};
  return static_cast<int>(
      syscall(SYS_timerfd_settime, timer, flags, is_frozen && flags == 0 ? &never : wanted, before));
}

/// The kernel's clock goes on, so a wait with a deadline would return again and again.
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock, const timespec* end) {
  static const auto original = reinterpret_cast<decltype(&pthread_cond_clockwait)>(dlsym(RTLD_NEXT, __func__));
  return is_frozen ? pthread_cond_wait(condition, mutex) : original(condition, mutex, clock, end);
}

int getentropy(void* bytes, std::size_t size) {
  const std::uint64_t seed = std::strtoull(variable("DHT_LOCKSTEP_SEED"), nullptr, 10);
  const std::uint64_t first = (seed << 32U) + random_bytes.fetch_add(size);
  for (std::size_t i = 0; i < size; ++i) {
    const std::uint64_t mixed = (first + i) * 0x9E3779B97F4A7C15U;
    static_cast<std::uint8_t*>(bytes)[i] =
        static_cast<std::uint8_t>((mixed ^ mixed >> 30U) * 0xBF58476D1CE4E5B9U >> 56U);
  }
  return 0;
}

}  // extern "C"
