// The headers that most sources include. They are precompiled for the planted bugs.
#ifndef DHT_TESTS_COMMON_HEADERS_H
#define DHT_TESTS_COMMON_HEADERS_H

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <unordered_set>

#include <fmt/format.h>

#include <dht/membership.h>
#include <dht/storage.h>
#include <dht/table.h>
#include <dht/transport.h>

#endif
