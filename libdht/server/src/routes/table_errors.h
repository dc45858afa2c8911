// Converts errors of libdht into HTTP answers. The status tells the client what to do next. 503: send the same request
// again. 504: find out whether the write was done. 507: make room. Any other: change the request.
//
// Thread rule: may be called from any thread.
#pragma once

#include <string_view>
#include <system_error>

#include <dht/error.h>
#include <dht/operations.h>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "http/failure.h"
#include "http/responder.h"

namespace dhtd {

http::HttpFailure describe_table_error(std::error_code error, const ClusterAdmin& admin);
/// The same for a request whose keys are in `group`. If no primary took the request, the message tells why.
http::HttpFailure describe_table_error(std::error_code error, const ClusterAdmin& admin, KeyGroup group);
/// The same for a request that reads or edits a collection. The message names `key`, unless that is empty.
/// Errc::too_large means that the request reads too much of the collection.
http::HttpFailure describe_collection_error(std::error_code error, std::string_view key, const ClusterAdmin& admin,
                                            KeyGroup group);
/// For an error of `Table::list`, with the page that came with it.
http::HttpFailure describe_listing_error(std::error_code error, const dht::TablePage& page, const ClusterAdmin& admin);

http::HttpFailure no_such_key();
http::HttpFailure precondition_failed();
/// Ends a long answer.
http::HttpFailure token_revoked();
/// For an error of `Table::read_changes`, with the page's refusal as the message.
http::HttpFailure describe_watch_error(const dht::Status& status, const ClusterAdmin& admin);

/// Returns the answer for a failed join, leave, forget or recover. The message comes from the node.
http::HttpFailure describe_cluster_error(const dht::Status& status);

/// Sends `failure`. An answer with status 503 gets a Retry-After field, since the client may send the request again.
void send_failure(http::Responder& responder, const http::HttpFailure& failure);

}  // namespace dhtd
