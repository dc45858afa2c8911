// EditClient edits a key that is a hash at times, and a set at others. It sends up to three edits at once, through
// members and dht::Clients, and ExactEdits judges the answers. Some hashes are so large that their edits travel as
// patches, also in the intents of transactions.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "member_client.h"
#include "properties/exact_edits.h"

namespace dht::testing::simulation {

class EditClient final : public MemberClient {
 public:
  /// `remotes` are dht::Clients.
  EditClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::vector<Table*> remotes,
             std::uint64_t seed);

  void check_at_rest(Table& table) override;

 private:
  struct Request {
    ModelEdit edit{};
    Call call{};
    NodeId node{};  ///< unless a dht::Client sends the edit
  };

  void act(std::size_t place) override;
  ModelEdit draw_edit();
  void send(const Request& request);
  void on_answer(const Request& request, std::error_code error, std::optional<std::string_view> bytes);
  bool may_have_run_elsewhere(const Request& request);
  void end_round();
  bool check(const std::string& key, const std::vector<AnsweredEdit>& round);
  void use_next_key();

  const std::vector<Table*> remotes_;
  std::map<std::string, ExactEdits> histories_;  ///< by key
  std::string key_;
  std::size_t used_keys_ = 0;
  bool prefers_hash_ = true;
  bool has_large_field_ = false;
  bool has_used_home_ = false;  ///< an edit was part of a transaction with its home in another partition
  std::vector<AnsweredEdit> round_;
  std::size_t in_flight_ = 0;
  bool is_key_spoiled_ = false;
  /// A run that ends at a finding leaves operations of a dht::Client, which outlives this object.
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
};

}  // namespace dht::testing::simulation
