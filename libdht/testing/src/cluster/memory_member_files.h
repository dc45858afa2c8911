// MemoryMemberFiles: a member file for each node of a Cluster, which outlasts the node's processes and its disk.
//
// Thread rule: that of the cluster.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/testing/cluster.h>

#include "membership/store/member_file.h"

namespace dht::testing {

class MemoryMemberFiles {
 public:
  /// Call this in the ProcessHook.
  void give_to(const NewProcess& process) { process.parts.server.member_file = file_of(process.node); }
  /// Nullopt if the node has no file. May be changed while the node does not run.
  std::optional<std::string>& text_of(std::size_t node) { return file_of(node)->text(); }

 private:
  class File final : public detail::MemberFile {
   public:
    const std::string& path() const noexcept override { return path_; }
    bool is_explicit() const noexcept override { return false; }
    std::optional<std::string> read() override { return text_; }
    void replace(std::optional<std::string> text, Function<void(Status)> done) override {
      text_ = std::move(text);
      done({});
    }
    void wait() override {}
    std::optional<std::string>& text() noexcept { return text_; }

   private:
    std::string path_ = "/state/member";
    std::optional<std::string> text_;
  };

  const std::shared_ptr<File>& file_of(std::size_t node) {
    std::shared_ptr<File>& file = files_[node];
    if (!file) file = std::make_shared<File>();
    return file;
  }

  std::map<std::size_t, std::shared_ptr<File>> files_;
};

}  // namespace dht::testing
