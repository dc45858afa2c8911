// OwnLoop: an io_context that libdht has made, and that only one thread runs. On Linux it has a Poller.
//
// Thread rule: one thread at a time runs the loop. Other threads may post to it.
#pragma once

#include <asio/io_context.hpp>

namespace dht::net {

class OwnLoop : public asio::io_context {
 public:
  OwnLoop();
};

}  // namespace dht::net
