#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "private_state_home.h"

REGISTER_LISTENER("private_state_home", 1, dht::testing::PrivateStateHome);
