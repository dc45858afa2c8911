#include "membership/member/remembered_members.h"

#include <chrono>
#include <utility>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {

FileOwner as_file_owner(const MemberContext& member) {
  FileOwner owner{.name = member.options().name};
  if (member.is_durable()) owner.directory = member.replacement().directory;
  return owner;
}

}  // namespace

RememberedMembers::RememberedMembers(const MemberContext& member)
    : member_(member), file_(member.options().member_file.get()) {
  if (!is_enabled()) return;
  written_ = file_->read();
  wanted_ = written_;
  if (!written_) return;
  std::optional<RememberedCluster> found = parse_member_file(*written_);
  if (!found) {
    claim_ = FileClaim::unreadable;
    is_own_ = true;
    return;
  }
  claim_ = claim_of(found->owner, as_file_owner(member), !member.options().join.empty());
  is_own_ = claim_ == FileClaim::in_memory || claim_ == FileClaim::same_directory;
  if (found->table == member.map()->table()) is_own_ = true;
  if (is_own_ || claim_ != FileClaim::none) remembered_ = *std::move(found);
}

void RememberedMembers::follow(const ClusterMap& map) {
  if (!is_enabled()) return;
  remembered_.owner = as_file_owner(member_);
  remembered_.follow(map, member_.options().address);
  const bool guards_disk = member_.is_durable() && (is_own_ || file_->is_explicit());
  if (guards_disk || !is_alone(map, member_.id())) {
    is_own_ = true;
    want(to_text(remembered_));
  } else if (is_own_) {
    want(std::nullopt);
  }
}

void RememberedMembers::note_leave(const Address& address) {
  if (!is_own_) return;
  remembered_.note_leave(address);
  if (wanted_ && remembered_.table == member_.map()->table()) want(to_text(remembered_));
}

void RememberedMembers::forget() {
  remembered_ = {};
  if (std::exchange(is_own_, false)) want(std::nullopt);
}

void RememberedMembers::when_written(Function<void()> then) {
  if (!is_writing_) return then();
  waiting_.push_back(std::move(then));
}

void RememberedMembers::on_tick() {
  constexpr Duration kPauseAfterFailure = std::chrono::seconds(2);
  if (failed_at_ && !is_writing_ && member_.scheduler().now() >= *failed_at_ + kPauseAfterFailure) write();
}

void RememberedMembers::stop() {
  is_stopped_ = true;
  waiting_.clear();
  if (is_enabled()) file_->wait();
}

void RememberedMembers::want(std::optional<std::string> text) {
  wanted_ = std::move(text);
  if (!is_writing_ && !is_stopped_ && wanted_ != written_) write();
}

void RememberedMembers::write() {
  is_writing_ = true;
  written_ = wanted_;
  file_->replace(wanted_, [this](Status status) {
    member_.scheduler().post([this, status = std::move(status)] { on_written(status); });
  });
}

void RememberedMembers::on_written(const Status& status) {
  if (is_stopped_) return;
  is_writing_ = false;
  if (status && !failed_at_) {
    member_.log(LogLevel::warning,
                status.message +
                    ". This node serves, but after a restart it could begin an empty table beside its cluster. Choose "
                    "another --member-file, or none");
  }
  failed_at_ = status ? std::optional(member_.scheduler().now()) : std::nullopt;
  if (wanted_ != written_) return write();
  for (Function<void()>& then : std::exchange(waiting_, {}))
    then();
}

}  // namespace dht::cluster
