// transfer_load: moves money between random accounts over TLS. Each caller has a thread and one open transfer.
//
//   transfer_load ports=PORT,... way=add|compare|transact|etcd token=TOKEN prefix=TEXT accounts=N [connections=48]
//
// Each caller has its own connection. But with way=transact all callers share one dht::Client, which needs the
// certificate of the cluster's authority: authority=PEM.
//
// Each line of input has the seconds of a turn. With 0 seconds, the turn opens all accounts. The output is the turn's
// transfers, its seconds, the p99 in milliseconds, and the attempts of all transfers. At the end of the input, each
// account must have the balance that follows from the acknowledged transfers, so the sum is unchanged, too. An error or
// a wrong balance gives exit code 1.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <iterator>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/client.h>
#include <dht/gnutls.h>

#include "../../integration/support/deadline.h"
#include "banks.h"
#include "mixed_load/options.h"
#include "mixed_load/sockets.h"

namespace {

using banks::Bank;
using Clock = std::chrono::steady_clock;
using dht::integration::seconds_since;

std::shared_ptr<dht::Client> make_client(const mixed_load::Options& options) {
  return std::make_shared<dht::Client>(
      dht::ClientOptions{.servers = fmt::format("127.0.0.1:{}", fmt::join(options.ports(), ",127.0.0.1:")),
                         .token = options.text("token", ""),
                         .tls = dht::make_client_tls_context(options.text("authority", ""))});
}

class TransferLoad {
 public:
  explicit TransferLoad(const mixed_load::Options& options)
      : prefix_(options.text("prefix", "")),
        balances_(static_cast<std::size_t>(options.number("accounts", 2))),
        banks_(static_cast<std::size_t>(options.number("connections", 48))) {
    if (balances_.size() < 2) throw std::runtime_error("accounts= must be at least 2");
    if (options.text("way", "") == "transact") {
      const auto client = make_client(options);
      std::ranges::generate(banks_, [&] { return std::make_unique<banks::TransactBank>(client); });
      return;
    }
    const auto ports = options.ports();
    for (std::size_t i = 0; i < banks_.size(); ++i) {
      banks_[i] = banks::open(options.text("way", ""), mixed_load::connect_to(ports[i % ports.size()]),
                              options.text("token", ""));
    }
  }

  void run(double seconds) {
    const auto begin = Clock::now();
    attempts_ = 0;
    std::vector<double> times_s;
    if (seconds == 0) {
      times_s = for_each_account([this](Bank& bank, std::size_t account) { bank.open_account(name_of(account)); });
    } else {
      times_s = on_each_connection([&](Bank& bank) { return transfer_for(bank, begin, seconds); });
    }
    const double elapsed = seconds_since(begin);
    std::ranges::sort(times_s);
    const double p99_ms = 1000 * times_s.at(times_s.size() * 99 / 100);
    std::cout << times_s.size() << ' ' << elapsed << ' ' << p99_ms << ' ' << attempts_ << '\n';
    std::cout.flush();
  }

  void check_balances() {
    for_each_account([this](Bank& bank, std::size_t account) {
      const std::int64_t found = bank.balance(name_of(account));
      const std::int64_t expected = balances_[account];
      if (found != expected)
        throw std::runtime_error(fmt::format("{} has {} instead of {}", name_of(account), found, expected));
    });
  }

 private:
  std::string name_of(std::size_t account) const { return fmt::format("{}{:08}", prefix_, account); }

  /// This function, the next two, and `work` return the seconds of each operation.
  template <typename Work>
  std::vector<double> on_each_connection(Work work) {
    std::vector<std::future<std::vector<double>>> threads;
    threads.reserve(banks_.size());
    for (const auto& bank : banks_)
      threads.push_back(std::async(std::launch::async, [&] { return work(*bank); }));
    std::vector<double> times_s;
    for (auto& thread : threads)
      std::ranges::copy(thread.get(), std::back_inserter(times_s));
    return times_s;
  }

  template <typename Visit>
  std::vector<double> for_each_account(Visit visit) {
    std::atomic<std::size_t> next = 0;
    return on_each_connection([&](Bank& bank) {
      std::vector<double> times_s;
      for (std::size_t account = next++; account < balances_.size(); account = next++) {
        const auto sent = Clock::now();
        visit(bank, account);
        times_s.push_back(seconds_since(sent));
      }
      return times_s;
    });
  }

  std::vector<double> transfer_for(Bank& bank, Clock::time_point begin, double seconds) {
    std::mt19937_64 random{std::random_device{}()};
    std::uniform_int_distribution<std::int64_t> amounts(1, 100);
    const std::size_t accounts = balances_.size();
    std::vector<double> times_s;
    do {
      const std::size_t from = random() % accounts;
      const std::size_t to = (from + 1 + random() % (accounts - 1)) % accounts;
      const std::int64_t amount = amounts(random);
      const auto sent = Clock::now();
      attempts_ += bank.transfer(name_of(from), name_of(to), amount);
      times_s.push_back(seconds_since(sent));
      balances_[from] -= amount;
      balances_[to] += amount;
    } while (seconds_since(begin) < seconds);
    return times_s;
  }

  const std::string prefix_;
  std::vector<std::atomic<std::int64_t>> balances_;
  std::vector<std::unique_ptr<Bank>> banks_;
  std::atomic<std::int64_t> attempts_ = 0;  ///< of the present turn
};

}  // namespace

int main(int argc, char** argv) try {
  TransferLoad load{mixed_load::Options(argc, argv)};
  for (double seconds = 0; std::cin >> seconds;)
    load.run(seconds);
  load.check_balances();
} catch (const std::exception& error) {
  std::cerr << "transfer_load: " << error.what() << '\n';
  return 1;
}
