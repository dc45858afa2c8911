#include "table/table_user.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "table/claim_hints.h"

namespace dht {

struct Table::TableUsers::List {
  base::ForkGuard fork;
  std::mutex mutex;
  std::vector<std::weak_ptr<base::TableUser>> all;
  std::shared_ptr<base::ClaimHints> claim_hints;
};

void Table::detach_users() noexcept {
  TableUsers::List* const users = table_users_.list;
  if (users == nullptr || users->fork.is_inherited()) return;
  // A handler of a user may make another one.
  for (std::unique_lock lock(users->mutex); !users->all.empty(); lock.lock()) {
    const std::shared_ptr<base::TableUser> user = users->all.back().lock();
    users->all.pop_back();
    lock.unlock();
    if (user && !user->is_inherited() && user->table_.exchange(nullptr) != nullptr) user->on_table_end();
  }
  const std::unique_ptr<TableUsers::List> ended(table_users_.list.exchange(nullptr));
}

namespace base {

void TableUser::attach(const std::shared_ptr<TableUser>& user, Table& table) {
  using List = TableInternals::Users::List;
  for (Table* used = &table; used != nullptr; used = TableInternals::decorated_by(*used)) {
    std::atomic<List*>& place = TableInternals::users_of(*used).list;
    List* users = place;
    if (users == nullptr) {
      auto made = std::make_unique<List>();
      made->fork = ForkGuard(user->clock_);
      if (place.compare_exchange_strong(users, made.get())) users = made.release();
    }
    if (users->fork.is_inherited()) continue;
    const std::lock_guard lock(users->mutex);
    if (users->all.size() == users->all.capacity()) {
      std::erase_if(users->all, [](const auto& one) { return one.expired(); });
      users->all.reserve(2 * users->all.size());
    }
    users->all.push_back(user);
  }
}

std::string TableUser::explain(std::error_code error) const {
  if (const Table* const used = table()) return used->explain(error);
  return is_inherited() ? kInheritedText : "the table was destroyed. It must outlive the objects that use it";
}

std::shared_ptr<ClaimHints> TableUser::claim_hints() const {
  Table* innermost = table_;
  while (Table* const inner = TableInternals::decorated_by(*innermost))
    innermost = inner;
  TableInternals::Users::List& users = *TableInternals::users_of(*innermost).list;
  if (users.fork.is_inherited()) return std::make_shared<ClaimHints>();
  const std::lock_guard lock(users.mutex);
  if (!users.claim_hints) users.claim_hints = std::make_shared<ClaimHints>();
  return users.claim_hints;
}

void TableUser::expect_answer_within(std::chrono::milliseconds deadline) {
  if (table() != nullptr) answer_due_ = now_on(clock_) + std::clamp(deadline, {}, kLongestTime) + BlockingCall::kGrace;
}

bool TableUser::wait_for(WaitableEvent& completion) {
  Table* const used = table();
  if (used == nullptr) return completion.is_done();
  return BlockingCall::wait(*used, completion, [this] {
    return table() != nullptr ? answer_due_.load() - now_on(clock_) : Duration::zero();
  });
}

}  // namespace base
}  // namespace dht
