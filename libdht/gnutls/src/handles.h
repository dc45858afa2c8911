// Owners of GnuTLS' objects, and GnuTLS' errors as texts and exceptions.
//
// Thread rule: as for std::unique_ptr.
#pragma once

#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

namespace dht::gnutls {

/// Returns the text without its full stop, so that it fits into another sentence.
inline std::string error_text(int error) {
  std::string text = gnutls_strerror(error);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

/// For calls that no input can make fail. Throws std::runtime_error if the result is an error.
inline void check(int result) {
  if (result < 0) throw std::runtime_error("GnuTLS has failed: " + error_text(result));
}

template <typename Handle>
using Owned = std::unique_ptr<std::remove_pointer_t<Handle>, void (*)(Handle)>;

/// Makes an object with `init(&handle, arguments...)`.
template <typename Handle, typename... Parameters, typename... Arguments>
Owned<Handle> make_owned(int (*init)(Handle*, Parameters...), void (*deinit)(Handle), Arguments... arguments) {
  Handle handle = nullptr;
  check(init(&handle, arguments...));
  return {handle, deinit};
}

inline Owned<gnutls_x509_crt_t> new_certificate() { return make_owned(gnutls_x509_crt_init, gnutls_x509_crt_deinit); }

/// Only for arguments that GnuTLS reads.
inline gnutls_datum_t datum_of(std::string_view bytes) noexcept {
  return {reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data())), static_cast<unsigned>(bytes.size())};
}

/// Returns the bytes that GnuTLS has allocated, and frees them.
inline std::string take_bytes(const gnutls_datum_t& datum) {
  const Owned<void*> owner(datum.data, gnutls_free);
  return {datum.data, datum.data + datum.size};
}

}  // namespace dht::gnutls
