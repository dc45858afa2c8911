// Database: the server's name for dht::RedisDatabase.
#pragma once

#include <dht/redis_database.h>

namespace dhtd::access {

using Database = dht::RedisDatabase;

}  // namespace dhtd::access
