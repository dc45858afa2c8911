// make_cluster_recipe: the files that `dhtd make-cluster` writes, and the text that it prints.
//
// Thread rule: plain values, and a function that touches no file.
#pragma once

#include <map>
#include <span>
#include <string>

#include "access/cluster_hosts.h"

namespace dhtd::access {

struct ClusterRecipe {
  using Folder = std::map<std::string, std::string>;  ///< the text of each file, by its name

  std::map<std::string, Folder> folders{};
  std::string next_steps{};
};

/// Makes new credentials with each call. `directory` is the parent of the folders as the user has typed it.
ClusterRecipe make_cluster_recipe(std::span<const ClusterHost> hosts, const std::string& directory,
                                  const std::string& absolute_directory);

}  // namespace dhtd::access
