// DiskMemberFile: a member file in the file system. A thread of its own writes it, so that a slow disk costs the node
// no lease.
//
// Thread rule: see MemberFile; `has_failed` from any thread.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include <dht/types.h>

#include "membership/store/member_file.h"

namespace dht::node {

/// The value of `NodeOptions::member_file` that turns the file off.
inline constexpr std::string_view kNoMemberFile = "none";

class DiskMemberFile final : public detail::MemberFile {
 public:
  /// Returns the file that `option` names, which may be the default one of `address`, or null.
  /// Throws std::invalid_argument if the option names a file that cannot be written.
  static std::shared_ptr<DiskMemberFile> open(const std::string& option, const std::optional<Address>& address);

  DiskMemberFile(std::string path, bool is_explicit) : path_(std::move(path)), is_explicit_(is_explicit) {}
  ~DiskMemberFile() override { DiskMemberFile::wait(); }
  DiskMemberFile(const DiskMemberFile&) = delete;
  DiskMemberFile& operator=(const DiskMemberFile&) = delete;

  const std::string& path() const noexcept override { return path_; }
  bool is_explicit() const noexcept override { return is_explicit_; }
  std::optional<std::string> read() override;
  void replace(std::optional<std::string> text, Function<void(Status)> done) override;
  void wait() override;
  /// True if the last write has failed.
  bool has_failed() const noexcept { return has_failed_; }

 private:
  Status write(const std::optional<std::string>& text) const;

  const std::string path_;  ///< empty if the process has no home
  const bool is_explicit_;
  std::atomic<bool> has_failed_ = false;
  std::thread writer_;
};

/// Says why this process cannot write the member file that `option` names. Empty if it can, or if `option` names none.
std::string member_file_fault(const std::string& option);

}  // namespace dht::node
