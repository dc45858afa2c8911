// delete_prefix: answers `DELETE /kv?prefix=`. For roles and for the audit log this is a flush.
//
// The answer is sent at the end and is not streamed, because many clients look only at the status.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include "access/audit_log.h"
#include "admin/cluster_admin.h"
#include "http/limits.h"
#include "http/responder.h"

namespace dhtd {

/// `admin` and `audit` must outlive the answer.
void delete_prefix(const ClusterAdmin& admin, const http::Limits& limits, access::AuditLog& audit,
                   bool flush_needs_operate, const http::Request& request, http::Responder responder);

}  // namespace dhtd
