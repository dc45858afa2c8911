// The changes that `dhtd add-host`, `remove-host` and `renew-certificates` make to the files of `make-cluster`.
//
// A folder belongs to a host if it has a dhtd.conf. Each function changes only the values that it must, sets
// `next_steps`, and throws std::invalid_argument if the change is not possible.
//
// Thread rule: functions that touch no file.
#pragma once

#include "config/site/cluster_recipe.h"

namespace dhtd::site {

void add_host(ClusterRecipe& recipe, const std::string& directory, const std::string& host);
/// Keeps the folder, because it may have the node's data.
void remove_host(ClusterRecipe& recipe, const std::string& directory, const std::string& host);
void renew_certificates(ClusterRecipe& recipe, const std::string& directory);

}  // namespace dhtd::site
