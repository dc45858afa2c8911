// The smallest program that uses libdht: one node, which runs on threads of its own.
#include <iostream>

#include <dht/node.h>

int main() {
  dht::Node node{{.listen = "localhost:0"}};
  node.put("key", "value");
  std::cout << node.get("key")->value << '\n';
}
