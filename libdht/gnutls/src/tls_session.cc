#include "tls_session.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace dht::gnutls {
namespace {

// Limits the TLS records that bring no data, such as handshake messages and updates of keys.
// GnuTLS keeps each record of an incomplete handshake message, even an empty one and even after the handshake. So
// without this limit anybody could fill the node's memory. The limit grows with the data, because keys wear out.
// Thread rule: use an object from one thread at a time.
class ControlRecordLimit {
 public:
  // Removes and returns the input up to the end of the present record (RFC 8446, 5.1).
  std::string_view take_record(std::string_view& input) noexcept {
    std::size_t taken = 0;
    for (; header_bytes_ < kHeaderBytes && taken < input.size(); ++header_bytes_) {
      length_ = static_cast<std::uint16_t>(length_ << 8 | static_cast<unsigned char>(input[taken++]));
      missing_bytes_ = length_;  // the length is in the last two bytes of the header
    }
    const std::size_t body_bytes = std::min(missing_bytes_, input.size() - taken);
    missing_bytes_ -= body_bytes;
    const std::string_view piece = input.substr(0, taken + body_bytes);
    input.remove_prefix(piece.size());
    return piece;
  }

  // Call this after each `take_record`, with the size of its plaintext. Returns false if the limit is exceeded.
  bool count_received(std::size_t data_bytes) noexcept {
    if (header_bytes_ < kHeaderBytes || missing_bytes_ > 0) return true;
    header_bytes_ = 0;
    data_bytes_ += data_bytes;
    if (data_bytes == 0) control_bytes_ += kRecordOverhead + length_;
    return control_bytes_ <= kFirstControlBytes + data_bytes_ / kDataBytesPerControlByte;
  }
  void count_sent(std::size_t data_bytes) noexcept { data_bytes_ += data_bytes; }

 private:
  static constexpr std::size_t kHeaderBytes = 5;
  static constexpr std::size_t kRecordOverhead = 4096;  ///< GnuTLS' memory for an empty record
  static constexpr std::size_t kFirstControlBytes = 96 * 1024;
  static constexpr std::size_t kDataBytesPerControlByte = 256;

  std::size_t header_bytes_ = 0;  ///< of the present record, as are the next two
  std::uint16_t length_ = 0;
  std::size_t missing_bytes_ = 0;
  std::uint64_t control_bytes_ = 0;
  std::uint64_t data_bytes_ = 0;
};

// Finds an unencrypted alert at the end of a client's input. In TLS 1.3 a client sends one if it gives up before it has
// read the server's hello, and OpenSSL's clients also if they refuse the certificate. GnuTLS already expects encrypted
// records then, and reports only that decryption has failed.
// Thread rule: use an object from one thread at a time.
class PlainAlertFinder {
 public:
  void on_input(std::string_view bytes) {
    tail_ += bytes.substr(bytes.size() - std::min(bytes.size(), kRecordBytes));
    tail_.erase(0, tail_.size() - std::min(tail_.size(), kRecordBytes));
  }

  // The record has its type, two bytes of version, two of length, the level and the description (RFC 8446, 5.1 and 6).
  std::optional<gnutls_alert_description_t> alert() const {
    const bool is_alert =
        tail_.size() == kRecordBytes && tail_.starts_with("\x15\x03") && tail_[3] == 0 && tail_[4] == 2;
    if (!is_alert) return std::nullopt;
    return static_cast<gnutls_alert_description_t>(static_cast<unsigned char>(tail_.back()));
  }

 private:
  static constexpr std::size_t kRecordBytes = 7;

  std::string tail_;
};

bool is_about_certificate(gnutls_alert_description_t alert) {
  return alert == GNUTLS_A_UNKNOWN_CA || (alert >= GNUTLS_A_BAD_CERTIFICATE && alert <= GNUTLS_A_CERTIFICATE_UNKNOWN);
}

constexpr std::size_t kLargestRecord = 16 * 1024;
// No resumption: a cache is memory that anybody can fill, and a key for tickets would have to be changed regularly.
constexpr unsigned kSessionFlags = GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS | GNUTLS_KEY_SHARE_TOP;

/// Returns the reason to refuse the server's certificate; nullopt if the certificate is valid for one of the hosts.
std::optional<std::string> certificate_fault(gnutls_session_t session, const std::vector<std::string>& hosts) {
  std::string names;
  for (std::string host : hosts) {
    if (host.ends_with('.')) host.pop_back();
    gnutls_typed_vdata_st wanted[] = {{GNUTLS_DT_DNS_HOSTNAME, datum_of(host).data, 0},
                                      {GNUTLS_DT_KEY_PURPOSE_OID, datum_of(GNUTLS_KP_TLS_WWW_SERVER).data, 0}};
    unsigned faults = 0;
    if (const int error = gnutls_certificate_verify_peers(session, wanted, std::size(wanted), &faults))
      return error_text(error);
    if (faults == 0) return std::nullopt;
    if ((faults & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0) return "the certificate's issuer is not a trusted authority";
    if ((faults & GNUTLS_CERT_EXPIRED) != 0) return "the certificate has expired";
    if ((faults & GNUTLS_CERT_NOT_ACTIVATED) != 0) return "the certificate is not valid yet";
    if ((faults & GNUTLS_CERT_UNEXPECTED_OWNER) == 0) {
      gnutls_datum_t printed{};
      check(gnutls_certificate_verification_status_print(faults, GNUTLS_CRT_X509, &printed, 0));
      const std::string text = take_bytes(printed);
      return text.substr(0, text.rfind('.'));
    }
    names += (names.empty() ? "" : " or ") + host;
  }
  return "the certificate is not for " + names;
}

/// A proxy selects its certificate and backend by this name. It must not be an IP address (RFC 6066, section 3).
void name_server(gnutls_session_t session, const std::vector<std::string>& hosts) {
  for (std::string_view host : hosts) {
    if (host.ends_with('.')) host.remove_suffix(1);
    if (host.find(':') != std::string_view::npos || host.find_first_not_of("0123456789.") == std::string_view::npos)
      continue;
    gnutls_server_name_set(session, GNUTLS_NAME_DNS, host.data(),
                           host.size());  // without it the handshake may still work
    return;
  }
}

class GnutlsSession final : public TlsSession {
 public:
  /// A client has `hosts`, and a server has none.
  GnutlsSession(SharedSetup setup, std::optional<std::vector<std::string>> hosts)
      : setup_(std::move(setup)),
        hosts_(std::move(hosts)),
        session_(make_owned(gnutls_init, gnutls_deinit, kSessionFlags | (hosts_ ? GNUTLS_CLIENT : GNUTLS_SERVER))) {
    check(gnutls_priority_set(session_.get(), (hosts_ ? setup_->client_algorithms : setup_->server_algorithms).get()));
    check(gnutls_credentials_set(session_.get(), GNUTLS_CRD_CERTIFICATE, setup_->credentials.get()));
    gnutls_handshake_set_timeout(session_.get(), 0);  // the connection has the timer
    gnutls_transport_set_ptr(session_.get(), this);
    gnutls_transport_set_pull_function(session_.get(), pull);
    gnutls_transport_set_push_function(session_.get(), push);
    if (hosts_) name_server(session_.get(), *hosts_);
    if (hosts_) continue_handshake();
  }

  void decrypt(std::string_view ciphertext, std::string& plaintext) override {
    while (takes_input() && !ciphertext.empty()) {
      const std::size_t before = plaintext.size();
      // GnuTLS does not read ahead, and `read_record` has room for any record. So GnuTLS keeps no plaintext.
      for (input_ = limit_.take_record(ciphertext); takes_input() && !input_.empty();) {
        const std::size_t unread = input_.size();
        state_ == State::handshake ? continue_handshake() : read_record(plaintext);
        if (takes_input() && input_.size() == unread) fail("a record is not understood");
      }
      if (!limit_.count_received(plaintext.size() - before)) fail("too many records have no data");
    }
    input_ = {};
  }

  void encrypt(std::string_view plaintext) override {
    if (state_ == State::handshake) early_plaintext_.append(plaintext);
    limit_.count_sent(plaintext.size());
    while (may_send() && !plaintext.empty()) {
      const ssize_t result = gnutls_record_send(session_.get(), plaintext.data(), plaintext.size());
      result > 0 ? plaintext.remove_prefix(static_cast<std::size_t>(result)) : fail_with(static_cast<int>(result));
    }
  }

  void end_output() override {
    if (may_send()) gnutls_bye(session_.get(), GNUTLS_SHUT_WR);
  }

  std::string& output() noexcept override { return output_; }
  State state() const noexcept override { return state_; }
  std::string failure() const override { return failure_; }
  std::string channel_binding() const override { return channel_binding_; }

 private:
  static ssize_t pull(void* session, void* into, std::size_t most) {
    std::string_view& input = static_cast<GnutlsSession*>(session)->input_;
    if (input.empty()) {
      errno = EAGAIN;
      return -1;
    }
    const std::size_t bytes = input.copy(static_cast<char*>(into), most);
    input.remove_prefix(bytes);
    return static_cast<ssize_t>(bytes);
  }
  static ssize_t push(void* session, const void* from, std::size_t bytes) {
    static_cast<GnutlsSession*>(session)->output_.append(static_cast<const char*>(from), bytes);
    return static_cast<ssize_t>(bytes);
  }

  bool takes_input() const noexcept {
    return (state_ == State::handshake && !has_client_left_) || state_ == State::open;
  }
  bool may_send() const noexcept { return state_ == State::open || state_ == State::input_ended; }

  void continue_handshake() {
    if (!hosts_) plain_alerts_.on_input(input_);
    const int result = gnutls_handshake(session_.get());
    if (result == GNUTLS_E_AGAIN) return;
    if (result >= 0) return complete_handshake();
    const auto alert = plain_alerts_.alert();
    if (!alert) return fail_with(result);
    // A client that has waited too long, as for a paused node, is no error. Its connection ends as if it had only
    // closed.
    has_client_left_ = *alert == GNUTLS_A_CLOSE_NOTIFY || *alert == GNUTLS_A_USER_CANCELED;
    if (!has_client_left_) fail_with_alert(*alert);
  }

  void complete_handshake() {
    if (const auto fault = hosts_ ? certificate_fault(session_.get(), *hosts_) : std::nullopt) return fail(*fault);
    constexpr std::string_view kLabel = "EXPORTER-Channel-Binding";
    channel_binding_.resize(32);
    const int result = gnutls_prf_rfc5705(session_.get(), kLabel.size(), kLabel.data(), 0, "", channel_binding_.size(),
                                          channel_binding_.data());
    if (result < 0) return fail_with(result);
    state_ = State::open;
    encrypt(std::exchange(early_plaintext_, {}));
  }

  /// Some clients close with the alert `user_canceled`. Other warnings, and a request to renegotiate, are errors.
  void read_record(std::string& plaintext) {
    char record[kLargestRecord];
    const ssize_t result = gnutls_record_recv(session_.get(), record, sizeof record);
    if (result > 0) {
      plaintext.append(record, static_cast<std::size_t>(result));
    } else if (result == 0 || gnutls_alert_get(session_.get()) == GNUTLS_A_USER_CANCELED) {
      state_ = State::input_ended;
    } else if (result != GNUTLS_E_AGAIN) {
      fail_with(static_cast<int>(result));
    }
  }

  void fail_with(int error) {
    if (error == GNUTLS_E_FATAL_ALERT_RECEIVED) return fail_with_alert(gnutls_alert_get(session_.get()));
    gnutls_alert_send_appropriate(session_.get(), error);
    fail(error_text(error));
  }

  void fail_with_alert(gnutls_alert_description_t alert) {
    const char* const name = gnutls_alert_get_name(alert);
    const bool is_distrusted = !hosts_ && is_about_certificate(alert);
    fail(std::string("the other side reports: ") + (name != nullptr ? name : "an unknown error") +
         (is_distrusted ? "; the client does not trust this node's certificate" : ""));
  }

  void fail(std::string reason) {
    state_ = State::failed;
    failure_ = std::move(reason);
  }

  const SharedSetup setup_;
  const std::optional<std::vector<std::string>> hosts_;
  const Owned<gnutls_session_t> session_;
  State state_ = State::handshake;
  std::string_view input_;  ///< during `decrypt`: the bytes that GnuTLS has not read yet
  std::string output_;
  std::string early_plaintext_;
  ControlRecordLimit limit_;
  PlainAlertFinder plain_alerts_;  ///< only of a server
  bool has_client_left_ = false;   ///< during the handshake, which then never completes
  std::string channel_binding_;
  std::string failure_;
};

}  // namespace

std::unique_ptr<TlsSession> make_server_session(SharedSetup setup) {
  return std::make_unique<GnutlsSession>(std::move(setup), std::nullopt);
}

std::unique_ptr<TlsSession> make_client_session(SharedSetup setup, std::vector<std::string> hosts) {
  return std::make_unique<GnutlsSession>(std::move(setup), std::move(hosts));
}

}  // namespace dht::gnutls
