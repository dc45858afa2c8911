// Threads increment a counter each through one dht::Client, until the input ends. Then each prints its key, and the
// numbers of its acknowledged, refused and unknown increments.
//
//   counting_client SERVERS THREADS DEADLINE_MS [TOKEN AUTHORITY_PEM]
#include <atomic>
#include <chrono>
#include <future>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <dht/client.h>
#include <dht/gnutls.h>

namespace {

std::string count(dht::Table& table, const std::string& key, std::chrono::milliseconds deadline,
                  const std::atomic<bool>& goes_on) {
  int acknowledged = 0;
  int refused = 0;
  int unknown = 0;
  while (goes_on) {
    std::error_code error;
    table.increment(key, 1, {.deadline = deadline}, error);
    ++(!error ? acknowledged : error == dht::Errc::outcome_unknown ? unknown : refused);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return key + " " + std::to_string(acknowledged) + " " + std::to_string(refused) + " " + std::to_string(unknown);
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv, argv + argc);
  dht::ClientOptions options{.servers = arguments.at(1)};
  if (arguments.size() > 4) {
    options.token = arguments.at(4);
    options.tls = dht::make_client_tls_context(arguments.at(5));
  }
  dht::Client client{options};
  const std::chrono::milliseconds deadline{std::stoi(arguments.at(3))};
  std::atomic<bool> goes_on = true;
  std::vector<std::future<std::string>> threads(std::stoul(arguments.at(2)));
  for (std::size_t i = 0; i < threads.size(); ++i)
    threads[i] = std::async(std::launch::async,
                            [&, i] { return count(client, "client" + std::to_string(i), deadline, goes_on); });
  std::cin.get();
  goes_on = false;
  for (std::future<std::string>& thread : threads)
    std::cout << thread.get() << '\n';
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
