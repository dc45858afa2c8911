// A node with its entries on disk. A restarted node finds them again.
#include <filesystem>
#include <iostream>
#include <string>

#include <dht/node.h>
#include <dht/rocksdb.h>

int main() {
  const std::string directory = "on_disk.data";
  std::filesystem::remove_all(directory);  // left from an interrupted run
  for (int run = 0; run < 2; ++run) {
    dht::Node node{{.listen = "localhost:0"}, {.storage = dht::make_rocksdb_storage({.directory = directory})}};
    std::cout << "start number " << node.increment("starts") << '\n';
  }
  std::filesystem::remove_all(directory);
}
