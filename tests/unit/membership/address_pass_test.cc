// Which answers prove that no table is at an address.
#include "membership/bootstrap/address_pass.h"

#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>

namespace dht::testing::address_pass_test {
namespace {

using cluster::AddressPass;
using cluster::ProofRules;
using cluster::Sighting;
using Kind = Sighting::Kind;

constexpr ClusterId kFormer{7};
constexpr ClusterId kOther{8};

struct Row {
  std::string name{};
  Kind kind = Kind::silence;
  bool is_proof = false;
  ClusterId table{};
  bool is_seed = false;
  bool has_disk = false;
  ProofRules rules{};
};

TEST_CASE("the proofs that no table is at an address") {
  const Address asked{"b", 1};
  for (const Row& row : {
           Row{.name = "a node without a cluster", .kind = Kind::no_cluster, .is_proof = true, .is_seed = true},
           Row{.name = "another table", .kind = Kind::member, .is_proof = true, .table = kOther},
           Row{.name = "another table at a seed", .kind = Kind::member, .table = kOther, .is_seed = true},
           Row{.name = "the former table", .kind = Kind::member, .table = kFormer},
           Row{.name = "another program", .kind = Kind::other_program, .is_proof = true, .has_disk = true},
           Row{.name = "another program at a seed", .kind = Kind::other_program, .is_seed = true},
           Row{.name = "a refusal", .kind = Kind::refusal, .is_proof = true, .is_seed = true},
           Row{.name = "a refusal of a member with a disk", .kind = Kind::refusal, .has_disk = true},
           Row{.name = "a refusal for a node with a disk", .kind = Kind::refusal, .rules = {.has_disk = true}},
           Row{.name = "a trusted refusal",
           .kind = Kind::refusal,
           .is_proof = true,
           .has_disk = true,
           .rules = {.has_disk = true, .trusts_refusals = true}},
           Row{.name = "no refusal at a seed is trusted",
           .kind = Kind::refusal,
           .is_seed = true,
           .rules = {.has_disk = true, .trusts_refusals = true}},
           Row{.name = "a leaver", .kind = Kind::has_left, .is_proof = true, .has_disk = true},
           Row{.name = "a leaver at a seed with a disk", .kind = Kind::has_left, .is_seed = true, .has_disk = true},
           Row{.name = "silence", .rules = {.trusts_refusals = true}},
       }) {
    CAPTURE(row.name);
    AddressPass pass({"a", 1});
    pass.add({.table = kFormer, .members = {{.address = asked, .has_disk = row.has_disk}}});
    if (row.is_seed) pass.add_seed(asked);
    CHECK(pass.gaps(row.rules).size() == 1);
    pass.note(asked, {.kind = row.kind, .table = row.table});
    CHECK((!pass.has_member() && pass.gaps(row.rules).empty()) == row.is_proof);
  }
}

TEST_CASE("only a refused connection and another program are more than silence") {
  const auto kind_of = [](std::error_code error) { return cluster::to_sighting(error, {}, "").kind; };
  CHECK(kind_of(std::make_error_code(std::errc::connection_refused)) == Kind::refusal);
  CHECK(kind_of(std::make_error_code(std::errc::protocol_error)) == Kind::other_program);
  for (const Errc error : {Errc::unreachable, Errc::outcome_unknown, Errc::access_denied, Errc::incompatible})
    CHECK(kind_of(error) == Kind::silence);
}

TEST_CASE("a pass asks each address of each referral once, except its own") {
  AddressPass pass({"a", 1});
  pass.add({.table = kFormer, .members = {{.address = {"c", 1}}, {.address = {"a", 1}}}});
  CHECK(pass.take_next() == Address{"c", 1});
  pass.add({.table = kFormer, .members = {{.address = {"c", 1}}, {.address = {"b", 1}}}});
  CHECK(pass.take_next() == Address{"b", 1});
  CHECK_FALSE(pass.take_next());
}

TEST_CASE("two passes differ if another process has answered") {
  const auto pass_with = [](NodeId node) {
    AddressPass pass({"a", 1});
    pass.note({"b", 1}, {.kind = Kind::no_cluster, .node = node});
    return pass;
  };
  CHECK(pass_with(NodeId{1}).equals(pass_with(NodeId{1})));
  CHECK_FALSE(pass_with(NodeId{1}).equals(pass_with(NodeId{2})));
}

TEST_CASE("two passes are equal however their silence has ended") {
  const auto pass_with = [](Errc error) {
    AddressPass pass({"a", 1});
    pass.note({"b", 1}, cluster::to_sighting(error, {}, make_error_code(error).message()));
    return pass;
  };
  CHECK(pass_with(Errc::unreachable).equals(pass_with(Errc::outcome_unknown)));
}

}  // namespace
}  // namespace dht::testing::address_pass_test
