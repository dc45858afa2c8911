// A service that scales from one process to many and back. All have the same options, except for their own address.
//
//   scaling_worker localhost:9001 localhost:9001 &   # alone, it does all jobs
//   scaling_worker localhost:9002 localhost:9001 &   # now they share the jobs
#include <chrono>
#include <csignal>
#include <exception>
#include <iostream>
#include <string>
#include <thread>

#include <dht/node.h>

namespace {

volatile std::sig_atomic_t must_stop = 0;  // NOLINT(*-avoid-non-const-global-variables): for the signal handler

void run(const std::string& address, const std::string& seed) {
  dht::Node node{{.listen = address, .join = seed, .expect = 1}};
  node.wait_until_ready();
  for (; must_stop == 0; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    if (const std::string warning = node.status().other_cluster; !warning.empty()) std::cerr << warning << '\n';
    std::cout << "jobs:";
    for (int job = 0; job < 24; ++job) {
      if (node.placement().owns_key("job:" + std::to_string(job))) std::cout << ' ' << job;
    }
    std::cout << '\n' << std::flush;
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: scaling_worker OWN_ADDRESS SEED\n";
    return 2;
  }
  static_cast<void>(std::signal(SIGTERM, [](int) { must_stop = 1; }));
  run(argv[1], argv[2]);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
