// make_cluster_recipe: the files that `dhtd make-cluster` writes, and the text that it prints.
//
// Thread rule: plain values, and a function that touches no file.
#pragma once

#include <filesystem>
#include <map>
#include <span>
#include <string>

#include "config/site/cluster_hosts.h"

namespace dhtd::site {

struct ClusterRecipe {
  using Folder = std::map<std::string, std::string>;  ///< the text of each file, by its name

  std::map<std::string, Folder> folders{};
  std::string next_steps{};
};

/// Makes new credentials with each call. `directory` is the parent of the folders as the user has typed it.
ClusterRecipe make_cluster_recipe(std::span<const ClusterHost> hosts, const std::string& directory,
                                  const std::string& absolute_directory);

/// Replaces the script of an earlier release, unless the operator has edited it. Returns false in that case.
bool update_install_script(std::string& script);

/// True if `path` in a dhtd.conf means the `file` beside it, or the copy that install.sh makes of it.
bool names_file_of_folder(const std::string& path, const std::string& file);

// Parts of `next_steps`.
std::string start_command(const ClusterHost& host, const std::filesystem::path& directory);
std::string install_command(const ClusterHost& host, const std::filesystem::path& directory);
std::string check_commands(std::size_t members, const std::filesystem::path& directory);

}  // namespace dhtd::site
