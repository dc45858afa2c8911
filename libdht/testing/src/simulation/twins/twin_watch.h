// TwinWatch: checks the properties `confined drills`, `one process` and `chains apart` of a twin run.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>

#include "../findings.h"
#include "twin_site.h"

namespace dht::testing::simulation {

class TwinWatch {
 public:
  TwinWatch(TwinSite& site, Findings& findings);
  ~TwinWatch() { site_.cluster().network().set_filter(nullptr); }
  TwinWatch(const TwinWatch&) = delete;
  TwinWatch& operator=(const TwinWatch&) = delete;

  /// From now on only probes may pass between the originals and the other machines.
  void expect_drill() noexcept { is_drill_ = true; }
  void look();

 private:
  struct Directory {
    NodeId node{};
    std::map<Revision, ClusterMapPtr> maps{};
  };

  void on_frame(const Address& from, const Address& to, Frame frame);
  bool note_map(std::size_t place);
  void check_chains(std::size_t a, std::size_t b);
  Address lease_issuer_of(std::size_t place);

  TwinSite& site_;
  Findings& findings_;
  bool is_drill_ = false;
  std::map<Address, Address> lease_issuers_;  ///< where the last lease of each machine came from
  std::map<std::size_t, Directory> directories_;
};

}  // namespace dht::testing::simulation
