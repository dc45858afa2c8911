#include "config/site/make_commands.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <tuple>
#include <vector>

#include <dirent.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <dht/text.h>

#include "access/credential_files.h"
#include "access/secret_file.h"
#include "access/small_files.h"
#include "config/site/cluster_edits.h"
#include "config/site/cluster_recipe.h"
#include "config/site/command_names.h"
#include "config/site/service_config.h"

namespace dhtd {
namespace {

/// Returns what must be appended to `text` so that `line` is its last line.
std::string as_next_line(const std::string& text, const std::string& line) {
  return (text.empty() || text.ends_with('\n') ? "" : "\n") + line + '\n';
}

void make_token(const std::string& path, const std::string& name, const std::string& role, const std::string& prefix) {
  if (name.starts_with('#') || (name + role + prefix).find_first_of(" \t\r\n\v\f") != std::string::npos)
    throw std::invalid_argument("a name or prefix must have no blanks, and a name must not begin with #");
  const std::string token = "dht_" + access::random_secret();
  const std::string text = text_if_exists(path);
  const std::string line = as_next_line(text, fmt::format("{} {} {} {}", name, role, prefix, access::sha256_of(token)));
  try {
    access::parse_tokens(text + line);
  } catch (const std::invalid_argument& error) {
    throw std::invalid_argument(fmt::format("{} would have an error in {}", path, error.what()));
  }
  // Print the token only if the file can be opened, and add the line only if the token was printed.
  append_to_file(path, "", kOnlyForOwner);
  fmt::print("{}\n", token);
  if (std::fflush(stdout) != 0) throw std::system_error(errno, std::generic_category(), "the token cannot be printed");
  append_to_file(path, line, kOnlyForOwner);
  if (const std::string warning = access::quoted_prefix_warning(access::parse_tokens(line)); !warning.empty())
    fmt::print(stderr, "Warning: {}.\n", warning);
}

void make_secret(const std::string& path) {
  const std::string text = text_if_exists(path);
  if (access::parse_secret_file(text).size() > 1) {
    throw std::invalid_argument(path + " has two secrets already. When all nodes have both, remove the first line");
  }
  append_to_file(path, as_next_line(text, access::random_secret()), kOnlyForOwner);
}

/// Empty paths stand for options that are not given.
struct AuthorityFiles {
  std::string to_keep;
  std::string to_use;
};

/// Whoever has the key of the authority can pose as any node, so it must not reach the nodes.
void check_place_of_authority(const std::string& file, const std::filesystem::path& directory) {
  namespace fs = std::filesystem;
  const fs::path folder = fs::weakly_canonical(fs::absolute(file)).parent_path();
  const fs::path from_directory = folder.lexically_relative(fs::weakly_canonical(fs::absolute(directory)));
  if (*from_directory.begin() != ".." || (fs::exists(folder / "key.pem") && fs::exists(folder / "authority.pem")))
    throw std::invalid_argument(file + " must not be in a directory that is copied to the nodes. Name another place");
}

dht::TlsCredentials issue_by(const std::string& file, const std::vector<std::string>& hosts) {
  const std::string authority = dht::decode_text(read_small_file(file));
  try {
    dht::issue_certificate(authority, {"localhost"});
  } catch (const std::invalid_argument& error) {
    throw std::invalid_argument(
        fmt::format("{} cannot be used: {}. Name the file that --keep-authority has written", file, error.what()));
  }
  return dht::issue_certificate(authority, hosts);
}

void make_certificate(const std::filesystem::path& directory, std::span<const std::string> further_hosts,
                      const AuthorityFiles& authority) {
  std::vector<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  hosts.insert(hosts.end(), further_hosts.begin(), further_hosts.end());
  const std::string kept = authority.to_keep.empty() ? "" : dht::make_authority();
  const dht::TlsCredentials made = !authority.to_use.empty() ? issue_by(authority.to_use, hosts)
                                   : kept.empty()            ? dht::make_development_certificate(hosts)
                                                             : dht::issue_certificate(kept, hosts);
  if (const std::string file = authority.to_keep + authority.to_use; !file.empty())
    check_place_of_authority(file, directory);
  std::vector<std::tuple<std::string, std::string, mode_t>> files{
      {directory / "key.pem", made.key, kOnlyForOwner},
      {directory / "certificate.pem", made.certificate, kReadableForAll},
      {directory / "authority.pem", made.authorities, kReadableForAll}};
  if (!kept.empty()) files.emplace_back(authority.to_keep, kept, kOnlyForOwner);
  for (const auto& [path, text, mode] : files) {
    if (std::filesystem::exists(std::filesystem::symlink_status(path)))
      throw std::invalid_argument(path + " exists already. Name another " +
                                  (path == authority.to_keep ? "file" : "directory"));
  }
  std::filesystem::create_directories(directory);
  try {
    for (const auto& [path, text, mode] : files)
      append_to_file(path, text, mode);
  } catch (const std::system_error&) {
    for (const auto& [path, text, mode] : files)
      ::unlink(path.c_str());
    throw;
  }
}

/// Removes the files and empty folders that a failed command has created.
class CreatedPaths {
 public:
  CreatedPaths() = default;
  CreatedPaths(const CreatedPaths&) = delete;
  CreatedPaths& operator=(const CreatedPaths&) = delete;
  ~CreatedPaths() {
    for (std::error_code ignored; !paths_.empty(); paths_.pop_back())
      std::filesystem::remove(paths_.back(), ignored);
  }

  const std::filesystem::path& add(const std::filesystem::path& path) { return paths_.emplace_back(path); }
  void keep() noexcept { paths_.clear(); }

 private:
  std::vector<std::filesystem::path> paths_;
};

void make_cluster(const std::filesystem::path& directory, std::span<const std::string> hosts) {
  namespace fs = std::filesystem;
  const site::ClusterRecipe recipe =
      site::make_cluster_recipe(site::parse_cluster_hosts(hosts), directory, fs::absolute(directory));
  CreatedPaths created;
  std::error_code error;
  if (fs::create_directories(directory, error)) created.add(directory);
  if (error) throw std::system_error(error, directory.string() + " cannot be created");
  for (const auto& [name, files] : recipe.folders) {
    const fs::path folder = directory / name;
    if (::mkdir(folder.c_str(), S_IRWXU) != 0) {
      error.assign(errno, std::generic_category());
      if (error == std::errc::file_exists)
        throw std::invalid_argument(
            folder.string() +
            " exists already. For a new cluster name another directory. To add a host, run 'dhtd add-host'");
      throw std::system_error(error, folder.string() + " cannot be created");
    }
    created.add(folder);
    for (const auto& [file, text] : files)
      append_to_file(created.add(folder / file), text, file == "authority.pem" ? kReadableForAll : kOnlyForOwner);
  }
  fmt::print("{}", recipe.next_steps);
  created.keep();
}

/// Leaves out what a node that runs in its folder has written, and the operator's further files.
site::ClusterRecipe read_cluster(const std::filesystem::path& directory) {
  if (!std::filesystem::is_directory(directory / site::kOperatorFolder))
    throw std::invalid_argument(directory.string() +
                                " is no directory of 'dhtd make-cluster'. The directory comes first");
  site::ClusterRecipe recipe;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    const std::filesystem::path& folder = entry.path();
    auto& files = recipe.folders[folder.filename()];
    for (const char* name : {"dhtd.conf", "dhtd.conf.removed", "install.sh", "tokens", "secret", "certificate.pem",
                             "key.pem", "authority.pem", "authority-key.pem", "env"}) {
      if (std::filesystem::exists(folder / name)) files[name] = text_if_exists(folder / name);
    }
  }
  return recipe;
}

/// Writes all new files before it replaces any, so that a full disk changes nothing.
void edit_cluster(const std::filesystem::path& directory, const auto& edit, const auto&... host) {
  const auto close = [](DIR* opened) { ::closedir(opened); };
  const std::unique_ptr<DIR, decltype(close)> lock(::opendir(directory.c_str()));
  if (lock) ::flock(::dirfd(lock.get()), LOCK_EX);  // waits for another such command
  site::ClusterRecipe before = read_cluster(directory);
  site::ClusterRecipe after = before;
  edit(after, directory, host...);
  std::vector<std::string> changed;
  CreatedPaths created;
  for (const auto& [folder, files] : after.folders) {
    if (::mkdir((directory / folder).c_str(), S_IRWXU) == 0) created.add(directory / folder);
    for (const auto& [name, text] : files) {
      if (const auto old = before.folders[folder].extract(name); old && old.mapped() == text) continue;
      std::string& path = changed.emplace_back(directory / folder / name);
      if (name == "dhtd.conf") path = std::filesystem::weakly_canonical(path);  // keeps a link
      ::unlink((path + ".new").c_str());
      append_to_file(created.add(path + ".new"), text, name == "authority.pem" ? kReadableForAll : kOnlyForOwner);
    }
  }
  created.keep();
  for (const std::string& path : changed)
    std::filesystem::rename(path + ".new", path);
  for (const auto& [folder, gone] : before.folders) {
    if (gone.contains("dhtd.conf")) std::filesystem::remove(directory / folder / "dhtd.conf");
  }
  fmt::print("{}", after.next_steps);
}

std::string only_host_in(const std::string& list) {
  const std::vector<std::string> hosts = site::split_host_list(std::span(&list, 1));
  if (hosts.size() != 1)
    throw std::invalid_argument(
        fmt::format("'{}' is not one host. Run the command once for each host", dht::escape_controls(list)));
  return hosts.front();
}

void print_service_config(const std::string& file, const site::ServicePaths& paths) {
  const std::string bytes = read_small_file(file);
  try {
    const site::ServiceConfig config = site::make_service_config(bytes, paths);
    for (const std::string& warning : config.warnings)
      fmt::print(stderr, "Warning: {}, {}.\n", file, warning);
    fmt::print("{}", config.text);
  } catch (const std::invalid_argument& error) {
    throw std::invalid_argument(fmt::format("{}, {}", file, error.what()));
  }
  if (std::fflush(stdout) != 0)
    throw std::system_error(errno, std::generic_category(), "the options cannot be printed");
}

/// Removes `OPTION VALUE` or `OPTION=VALUE` from `words`, and returns the value.
std::string take_option(std::vector<std::string>& words, const std::string& option) {
  for (auto word = words.begin(); word != words.end(); ++word) {
    const bool is_joined = word->starts_with(option + '=');
    if (!is_joined && (*word != option || word + 1 == words.end())) continue;
    std::string value = is_joined ? word->substr(option.size() + 1) : word[1];
    if (!value.empty()) words.erase(word, word + (is_joined ? 1 : 2));
    return value;
  }
  return {};
}

/// Returns false if the words are none of the commands.
bool run_if_well_formed(std::vector<std::string> words) {
  AuthorityFiles authority;
  if (words[0] == "make-certificate") {
    authority.to_keep = take_option(words, "--keep-authority");
    if (authority.to_keep.empty()) authority.to_use = take_option(words, "--authority");
  }
  if (std::ranges::any_of(words, [](const std::string& word) { return word.empty() || word.front() == '-'; }))
    return false;
  if (words[0] == "make-token" && (words.size() == 4 || words.size() == 5)) {
    make_token(words[1], words[2], words[3], words.size() == 5 ? words[4] : "*");
  } else if (words[0] == "make-secret" && words.size() == 2) {
    make_secret(words[1]);
  } else if (words[0] == "make-certificate" && words.size() >= 2) {
    make_certificate(words[1], site::split_host_list(std::span(words).subspan(2)), authority);
  } else if (words[0] == "make-cluster" && words.size() >= 3) {
    make_cluster(words[1], site::split_host_list(std::span(words).subspan(2)));
  } else if ((words[0] == "add-host" || words[0] == "remove-host") && words.size() == 3) {
    edit_cluster(words[1], words[0] == "add-host" ? site::add_host : site::remove_host, only_host_in(words[2]));
  } else if (words[0] == "renew-certificates" && words.size() == 2) {
    edit_cluster(words[1], site::renew_certificates);
  } else if (words[0] == "make-service-config" && words.size() >= 6) {
    print_service_config(words[1], {words[2], words[3], words[4], {words.begin() + 5, words.end()}});
  } else {
    return false;
  }
  return true;
}

}  // namespace
}  // namespace dhtd

int dht::run_make_command(std::span<const std::string> arguments) try {
  if (!arguments.empty() && dhtd::run_if_well_formed({arguments.begin(), arguments.end()})) return 0;
  const bool wants_help = !arguments.empty() && (arguments.back() == "--help" || arguments.back() == "-h");
  if (const auto message = arguments.empty() ? std::nullopt : dhtd::why_no_command(arguments.front()))
    fmt::print(stderr, "{}\n", *message);
  fmt::print(wants_help ? stdout : stderr, "Usage:\n{}", dhtd::kMakeCommandsUsage);
  return wants_help ? 0 : 2;
} catch (const std::exception& error) {
  fmt::print(stderr, "Nothing was changed: {}.\n", error.what());
  return 1;
}
