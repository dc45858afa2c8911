// What this server tells the doctors of all members.
//
// Thread rule: call these functions on the thread that polls `credentials`.
#pragma once

#include <dht/node.h>
#include <dht/server_options.h>

#include "access/credential_files.h"
#include "doctor/member_facts.h"
#include "node/runtime/disk_member_file.h"

namespace dhtd {

doctor::Expiries own_expiries(const CredentialFiles& credentials);

/// `options` must be `completed`.
doctor::MemberFacts own_facts(const dht::ServerOptions& options, const CredentialFiles& credentials,
                              const dht::node::DiskMemberFile* member_file, const dht::Storage& storage,
                              const dht::NodeStatus& status);

}  // namespace dhtd
