#include "lock/process_tree.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <optional>
#include <sstream>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "command_error.h"
#include "output.h"

namespace dht_tool {
namespace {

/// Returns nullopt if the process is gone.
std::optional<Process> read_process(const std::string& id) {
  const int file = ::open(fmt::format("/proc/{}/stat", id).c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return std::nullopt;
  std::array<char, 2048> bytes{};
  const ssize_t size = ::read(file, bytes.data(), bytes.size() - 1);
  ::close(file);
  if (size <= 0) return std::nullopt;

  // The name may contain blanks and parentheses.
  const std::string_view line(bytes.data());
  const std::size_t name_begin = line.find('(') + 1;
  const std::size_t name_end = line.rfind(')');
  Process process{.id = std::atoi(bytes.data()), .name = std::string(line.substr(name_begin, name_end - name_begin))};
  std::istringstream fields(std::string(line.substr(name_end + 1)));
  fields >> process.state >> process.parent;
  constexpr int kFieldsBeforeStart = 17;
  std::string skipped;
  for (int i = 0; i < kFieldsBeforeStart; ++i)
    fields >> skipped;
  if (!(fields >> process.start_ticks)) return std::nullopt;
  return process;
}

std::optional<Process> read_process(int id) { return read_process(std::to_string(id)); }

CommandError missing_proc_error() {
  return {ExitCode::bad_file, "dht cannot find its own processes in /proc. Mount /proc."};
}

int own_process_id() {
  const std::optional<Process> self = read_process("self");
  if (!self) throw missing_proc_error();
  return self->id;
}

bool is_same_process(const Process& one, const Process& other) {
  return one.id == other.id && one.start_ticks == other.start_ticks;
}

std::vector<Process> select_descendants(std::vector<Process> candidates, int root) {
  std::vector<Process> found;
  const auto move_children_of = [&](int parent) {
    const auto is_no_child = [&](const Process& process) { return process.parent != parent; };
    const auto children = std::partition(candidates.begin(), candidates.end(), is_no_child);
    found.insert(found.end(), children, candidates.end());
    candidates.erase(children, candidates.end());
  };
  move_children_of(root);
  for (std::size_t next = 0; next < found.size(); ++next)
    move_children_of(found[next].id);
  return found;
}

}  // namespace

std::vector<int> list_numbers(const char* directory) {
  std::error_code error;
  const std::filesystem::directory_iterator entries(directory, error);
  if (error) throw missing_proc_error();
  std::vector<int> numbers;
  for (const std::filesystem::directory_entry& entry : entries) {
    const std::string name = entry.path().filename();
    if (name.find_first_not_of("0123456789") == std::string::npos) numbers.push_back(std::stoi(name));
  }
  std::ranges::sort(numbers, std::greater());
  return numbers;
}

std::vector<Process> find_descendants(const std::vector<Process>& excluded) {
  const int self = own_process_id();
  std::vector<Process> all;
  for (const int id : list_numbers("/proc")) {
    const std::optional<Process> process = read_process(id);
    const auto is_this_process = [&](const Process& other) { return is_same_process(*process, other); };
    if (process && std::ranges::none_of(excluded, is_this_process)) all.push_back(*process);
  }
  // If a stranger has got the id of a descendant meanwhile, the stranger's children seem to be descendants. A second
  // reading shows the stranger's real parent.
  std::vector<Process> found = select_descendants(std::move(all), self);
  for (Process& process : found)
    process = read_process(process.id).value_or(process);
  return select_descendants(std::move(found), self);
}

bool send_signal(const Process& process, int number) {
  // The descriptor stays with its process, so the id may be reused at any time after the comparison.
  const int handle = ::open(fmt::format("/proc/{}", process.id).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (handle < 0) return true;
  const std::optional<Process> present = read_process(process.id);
  int error = 0;
  if (present && is_same_process(*present, process)) {
    if (::syscall(SYS_pidfd_send_signal, handle, number, nullptr, 0) != 0) error = errno;
    // Linux before 5.1 lacks this call, and old seccomp profiles refuse it.
    const bool may_use_kill = (error == ENOSYS || error == EPERM) && own_process_id() == ::getpid();
    if (may_use_kill) error = ::kill(process.id, number) == 0 ? 0 : errno;
  }
  ::close(handle);
  return error == 0 || error == ESRCH;
}

void kill_children() {
  const int self = own_process_id();
  for (const int id : list_numbers("/proc")) {
    const std::optional<Process> process = read_process(id);
    if (process && process->parent == self) send_signal(*process, SIGKILL);
  }
}

std::string describe_processes(const std::vector<Process>& processes) {
  constexpr std::size_t kMostNames = 5;
  std::vector<std::string> names;
  for (const Process& process : processes) {
    if (process.is_zombie()) continue;
    const char* const remark = send_signal(process, 0) ? "" : ", which dht may not signal";
    names.push_back(fmt::format("{} ({}{})", process.id, printable(process.name), remark));
  }
  if (names.size() <= kMostNames) return fmt::format("{}", fmt::join(names, ", "));
  return fmt::format("{} and {} more", fmt::join(names.begin(), names.begin() + kMostNames, ", "),
                     names.size() - kMostNames);
}

}  // namespace dht_tool
