// Blocking clients of dhtd, Valkey and etcd over TLS, for servers that the benchmark has started itself. So they do not
// check certificates. Each failure throws.
//
// Thread rule: one thread at a time.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <gnutls/gnutls.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "mixed_load/sockets.h"
#include "protobuf.h"

namespace tls_clients {

class Stream {
 public:
  /// Takes over `socket`. `alpn` may be empty.
  Stream(int socket, std::string alpn, bool has_tls = true) : socket_(socket) {
    constexpr unsigned kPatienceMs = 30'000;
    if (!has_tls) {
      const timeval patience{.tv_sec = kPatienceMs / 1000, .tv_usec = 0};
      mixed_load::checked(::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), "setsockopt");
      return;
    }
    check(gnutls_certificate_allocate_credentials(&credentials_));
    check(gnutls_init(&session_, GNUTLS_CLIENT));
    check(gnutls_set_default_priority(session_));
    check(gnutls_credentials_set(session_, GNUTLS_CRD_CERTIFICATE, credentials_));
    const gnutls_datum_t name{reinterpret_cast<unsigned char*>(alpn.data()), static_cast<unsigned>(alpn.size())};
    if (!alpn.empty()) check(gnutls_alpn_set_protocols(session_, &name, 1, 0));
    gnutls_transport_set_int(session_, socket);
    gnutls_record_set_timeout(session_, kPatienceMs);
    check(gnutls_handshake(session_));
  }
  ~Stream() {
    ::close(socket_);
    if (session_ == nullptr) return;
    gnutls_deinit(session_);
    gnutls_certificate_free_credentials(credentials_);
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void send(std::string_view bytes) {
    while (!bytes.empty())
      bytes.remove_prefix(send_some(bytes));
  }
  std::string read(std::size_t count) {
    while (input_.size() < count)
      receive();
    std::string bytes = input_.substr(0, count);
    input_.erase(0, count);
    return bytes;
  }
  /// Reads up to `end`, inclusive. The bytes must begin with `beginning`.
  std::string expect(std::string_view beginning, std::string_view end = "\r\n") {
    while (input_.find(end) == std::string::npos)
      receive();
    if (!input_.starts_with(beginning)) throw std::runtime_error("a request has failed: " + input_.substr(0, 500));
    return read(input_.find(end) + end.size());
  }

 private:
  static std::size_t check(ssize_t result) {
    if (result < 0) throw std::runtime_error(gnutls_strerror(static_cast<int>(result)));
    return static_cast<std::size_t>(result);
  }
  std::size_t send_some(std::string_view bytes) {
    if (session_ != nullptr) return check(gnutls_record_send(session_, bytes.data(), bytes.size()));
    return static_cast<std::size_t>(
        mixed_load::checked(static_cast<int>(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL)), "send"));
  }
  ssize_t receive_some() {
    if (session_ != nullptr) return gnutls_record_recv(session_, buffer_.data(), buffer_.size());
    return mixed_load::checked(static_cast<int>(::recv(socket_, buffer_.data(), buffer_.size(), 0)), "recv");
  }
  void receive() {
    const ssize_t result = receive_some();
    if (result == 0) throw std::runtime_error("a server has closed a connection");
    if (result != GNUTLS_E_AGAIN) input_.append(buffer_.data(), check(result));  // as after a session ticket
  }

  const int socket_;
  gnutls_certificate_credentials_t credentials_ = nullptr;
  gnutls_session_t session_ = nullptr;  ///< null without TLS
  std::array<char, 16384> buffer_{};
  std::string input_;
};

struct Request {
  std::string key;
  std::optional<std::string_view> value;  ///< empty for a read

  bool is_write() const { return value.has_value(); }
};

class Client {
 public:
  virtual ~Client() = default;
  /// Returns the size of the response's payload.
  virtual std::size_t get(std::string_view key) = 0;
  virtual void put(std::string_view key, std::string_view value) = 0;
  /// Sends all requests, and then reads their responses. Throws if a read finds no value.
  virtual void pipeline(std::span<const Request> /*requests*/) { throw std::logic_error("there are no pipelines"); }
  /// Sends all writes as one request. The keys and values must need no escapes in JSON.
  virtual void batch(std::span<const Request> /*writes*/) { throw std::logic_error("there are no batches"); }
};

class HttpClient final : public Client {
 public:
  struct Response {
    int status = 0;
    std::string body;

    void require_success() const {
      if (status / 100 != 2) throw std::runtime_error(fmt::format("a request has failed: {} {:.500}", status, body));
    }
  };

  HttpClient(int socket, std::string token) : stream_(socket, {}), token_(std::move(token)) {}
  std::size_t get(std::string_view key) override {
    const Response response = call("GET", fmt::format("/kv/{}", key), {});
    response.require_success();
    return response.body.size();
  }
  void put(std::string_view key, std::string_view value) override {
    call("PUT", fmt::format("/kv/{}", key), value).require_success();
  }
  void pipeline(std::span<const Request> requests) override {
    std::string bytes;
    for (const Request& request : requests)
      bytes += encode(request.is_write() ? "PUT" : "GET", "/kv/" + request.key, request.value.value_or(""));
    stream_.send(bytes);
    for (std::size_t i = 0; i < requests.size(); ++i)
      read_response().require_success();
  }
  void batch(std::span<const Request> writes) override {
    std::string lines;
    for (const auto& [key, value] : writes)
      lines += fmt::format(R"({{"op":"put","key":"{}","value":"{}"}})", key, value.value_or("")) + '\n';
    const Response response = call("POST", "/batch", lines);
    response.require_success();
    if (const std::size_t at = response.body.find(R"("error":)"); at != std::string::npos)
      throw std::runtime_error("a line of a batch has failed: " + response.body.substr(at, 500));
  }

  /// Does not throw for the status of an error.
  Response call(std::string_view method, std::string_view target, std::string_view body) {
    stream_.send(encode(method, target, body));
    return read_response();
  }

 private:
  static constexpr std::string_view kLength = "Content-Length: ";

  std::string encode(std::string_view method, std::string_view target, std::string_view body) const {
    return fmt::format("{} {} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {}\r\n{}{}\r\n\r\n{}", method,
                       target, token_, kLength, body.size(), body);
  }
  Response read_response() {
    constexpr std::string_view kVersion = "HTTP/1.1 ";
    const std::string head = stream_.expect(kVersion, "\r\n\r\n");
    return {.status = std::stoi(head.substr(kVersion.size(), 3)), .body = read_body(head)};
  }
  std::string read_body(const std::string& head) {
    if (const std::size_t at = head.find(kLength); at != std::string::npos)
      return stream_.read(std::stoul(head.substr(at + kLength.size())));
    std::string body;
    for (bool has_chunk = head.find("Transfer-Encoding: chunked") != std::string::npos; has_chunk;) {
      const std::size_t size = std::stoul(stream_.expect(""), nullptr, 16);
      body += stream_.read(size);
      stream_.expect("\r\n");
      has_chunk = size != 0;
    }
    return body;
  }

  Stream stream_;
  const std::string token_;
};

/// put() waits for the disks of the primary and of one replica. A pipeline with a write, and a batch, end with a WAIT
/// for `replicas`, if there are any. Without a password, the client uses no TLS.
class RedisClient final : public Client {
 public:
  RedisClient(int socket, std::string_view password, int replicas)
      : stream_(socket, {}, !password.empty()),
        wait_(replicas > 0 ? command({"WAIT", std::to_string(replicas), "0"}) : "") {
    if (password.empty()) return;
    stream_.send(command({"AUTH", password}));
    stream_.expect("+OK");
  }
  std::size_t get(std::string_view key) override {
    stream_.send(command({"GET", key}));
    return read_value();
  }
  void put(std::string_view key, std::string_view value) override {
    stream_.send(command({"SET", key, value}) + command({"WAITAOF", "1", "1", "0"}));
    for (const std::string_view line : {"+OK", "*2", ":1", ":"})
      stream_.expect(line);
  }
  void pipeline(std::span<const Request> requests) override {
    const bool waits = !wait_.empty() && std::ranges::any_of(requests, &Request::is_write);
    std::string bytes;
    for (const auto& [key, value] : requests)
      bytes += value ? command({"SET", key, *value}) : command({"GET", key});
    stream_.send(waits ? bytes + wait_ : bytes);
    for (const Request& request : requests) {
      if (request.is_write()) {
        stream_.expect("+OK");
      } else if (read_value() == 0) {
        throw std::runtime_error("the value of " + request.key + " is missing");
      }
    }
    if (waits) stream_.expect(":");
  }
  void batch(std::span<const Request> writes) override {
    std::string bytes = fmt::format("*{}\r\n{}", 1 + (2 * writes.size()), bulk_string("MSET"));
    for (const auto& [key, value] : writes)
      bytes += bulk_string(key) + bulk_string(value.value_or(""));
    stream_.send(bytes + wait_);
    stream_.expect("+OK");
    if (!wait_.empty()) stream_.expect(":");
  }

 private:
  static std::string bulk_string(std::string_view word) { return fmt::format("${}\r\n{}\r\n", word.size(), word); }
  static std::string command(std::initializer_list<std::string_view> words) {
    std::string bytes = fmt::format("*{}\r\n", words.size());
    for (const std::string_view word : words)
      bytes += bulk_string(word);
    return bytes;
  }
  /// Returns the size of the value, or zero if there is none.
  std::size_t read_value() {
    const std::string head = stream_.expect("$");
    return head[1] == '-' ? 0 : stream_.read(std::stoul(head.substr(1)) + 2).size() - 2;
  }

  Stream stream_;
  const std::string wait_;
};

/// Just enough gRPC for etcd's calls with one response. A message must fit into one frame of 16 KiB.
class GrpcClient final : public Client {
 public:
  explicit GrpcClient(int socket) : stream_(socket, "h2") {
    constexpr std::size_t kWindowBytes = 2'000'000'000;  // for the life of the connection
    stream_.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(kSettings, 0, 0, {}) +
                 frame(kWindowUpdate, 0, 0, big_endian(kWindowBytes, 4)));
  }
  std::size_t get(std::string_view key) override {
    return call("/etcdserverpb.KV/Range", protobuf::field(1, key)).size();
  }
  void put(std::string_view key, std::string_view value) override {
    if (call("/etcdserverpb.KV/Put", protobuf::field(1, key) + protobuf::field(2, value)).empty())
      throw std::runtime_error("etcd has refused a put");
  }

  /// Returns the response's message, which is empty if the call fails.
  std::string call(std::string_view path, const std::string& message) {
    stream_.send(frame(kHeaders, kEndHeaders, next_id_, headers(path)) +
                 frame(kData, kEndOrAck, next_id_, big_endian(message.size(), kPrefixBytes) + message));
    next_id_ += 2;
    for (std::string data;;) {
      const std::string head = stream_.read(9);
      const auto byte = [&head](std::size_t at) { return std::size_t{static_cast<unsigned char>(head[at])}; };
      const std::string payload = stream_.read(byte(0) << 16U | byte(1) << 8U | byte(2));
      const char type = head[3];
      const bool is_end_or_ack = (byte(4) & 1U) != 0;
      if (type == kReset || type == kGoAway) throw std::runtime_error("etcd has ended a call");
      if (type == kHeaders && is_end_or_ack) return data.erase(0, kPrefixBytes);
      if (type == kData) data += payload;
      if ((type == kSettings || type == kPing) && !is_end_or_ack)
        stream_.send(frame(type, kEndOrAck, 0, type == kPing ? payload : ""));
    }
  }

 private:
  static constexpr std::size_t kPrefixBytes = 5;  ///< before each message
  static constexpr char kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kPing = 6, kGoAway = 7, kWindowUpdate = 8;
  static constexpr char kEndOrAck = 1, kEndHeaders = 4;

  static std::string big_endian(std::size_t number, std::size_t size) {
    std::string bytes(size, '\0');
    for (; size > 0; number >>= 8U)
      bytes[--size] = static_cast<char>(number);
    return bytes;
  }
  static std::string frame(char type, char flags, std::size_t id, const std::string& payload) {
    return big_endian(payload.size(), 3) + type + flags + big_endian(id, 4) + payload;
  }
  /// POST, https and the path. The first call enters three further fields into HPACK's table.
  std::string headers(std::string_view path) const {
    using protobuf::with_length;  // the same as in HPACK for less than 127 bytes
    std::string block = "\x83\x87\x04" + with_length(path);
    if (next_id_ != 1) return block + "\xc0\xbf\xbe";
    const auto entered = [](auto name, auto value) { return '\x40' + with_length(name) + with_length(value); };
    return block + entered(":authority", "127.0.0.1") + entered("content-type", "application/grpc") +
           entered("te", "trailers");
  }

  Stream stream_;
  std::size_t next_id_ = 1;
};

inline std::unique_ptr<Client> open(std::string_view protocol, int socket, const std::string& token, int replicas) {
  if (protocol == "http") return std::make_unique<HttpClient>(socket, token);
  if (protocol == "redis") return std::make_unique<RedisClient>(socket, token, replicas);
  if (protocol == "grpc") return std::make_unique<GrpcClient>(socket);
  throw std::runtime_error("protocol= must be http, redis or grpc");
}

}  // namespace tls_clients
