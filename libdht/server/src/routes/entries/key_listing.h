// KeyListSource: produces the answer to `GET /db`, the list of keys of which this node is the primary.
//
// The list is sent page by page as the client reads, and is never in memory as a whole.
//
// Thread rule: as in BodySource.
#pragma once

#include "access/account.h"
#include "admin/cluster_admin.h"
#include "http/body_source.h"

namespace dhtd {

/// Each key is followed by CR LF.
class KeyListSource final : public http::BodySource {
 public:
  /// Pages are collected up to this size, so that a short list is one answer with a Content-Length.
  static constexpr std::size_t kLeastPieceBytes = 32 * 1024;

  /// `account` and `admin` must outlive this object.
  KeyListSource(access::Account& account, const ClusterAdmin& admin) noexcept : account_(account), admin_(admin) {}
  void next(http::BodyPieceHandler handler) override;

 private:
  access::Account& account_;
  const ClusterAdmin& admin_;
  dht::TableCursor cursor_ = 0;
  std::string lines_;
};

}  // namespace dhtd
