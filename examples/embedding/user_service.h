// UserService: HTTP routes that register users, each with an email address that no other user has.
//
//   POST /users/ID         the body is the address. The header field Invited-By may name another user
//   GET  /emails/ADDRESS   returns the id of the user
//
// The record "user:ID", the index entry "email:ADDRESS" and the counter "invitations:ID" change in one transaction. If
// "blocked/DOMAIN" has the value 1, addresses of that domain are refused. A mirror answers this without a request.
//
// Thread rule: call `follow` before the first request. The object must outlive the server.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/http_route.h>
#include <dht/table.h>
#include <dht/typed_mirror.h>

class UserService {
 public:
  std::vector<dht::HttpRoute> routes() const {
    return {{"POST", std::string(kUsers), std::bind_front(&UserService::add_user, this)},
            {"GET", std::string(kEmails), find_user}};
  }

  /// Blocks until the blocked domains are known.
  void follow(dht::Table& table) { blocked_ = {table, "blocked/"}; }

  void add_user(const dht::HttpRequest& request, dht::HttpResponder send) const {
    const std::string_view id = request.path.substr(kUsers.size());
    const std::string_view email = request.body;
    const std::size_t at = email.rfind('@');
    if (id.empty() || at == std::string_view::npos)
      return send({.status = 400, .body = "Send an email address to /users/ID.\n"});
    if (blocked_.get(email.substr(at + 1)).value_or(false))
      return send({.status = 403, .body = "This domain is blocked.\n"});

    std::vector<Step> steps{Step::put("user:" + std::string(id), email, dht::Precondition::absent()),
                            Step::put(index_key(email), id, dht::Precondition::absent())};
    if (const std::optional<std::string> inviter = request.header("Invited-By"))
      steps.push_back(Step::add("invitations:" + *inviter, 1));
    request.table.transact(steps, [send = std::move(send)](std::error_code error, const auto& /*result*/) mutable {
      send(error ? failure(error) : dht::HttpResponse{.status = 201});
    });
  }

  static void find_user(const dht::HttpRequest& request, dht::HttpResponder send) {
    request.table.get(index_key(request.path.substr(kEmails.size())),
                      [send = std::move(send)](std::error_code error, const std::optional<dht::Entry>& index) mutable {
                        if (error) return send(failure(error));
                        if (!index) return send({.status = 404, .body = "No user has this address.\n"});
                        send({.body = std::string(index->value) + "\n"});
                      });
  }

 private:
  using Step = dht::TransactionStep;

  static constexpr std::string_view kUsers = "/users/";
  static constexpr std::string_view kEmails = "/emails/";

  static std::string index_key(std::string_view email) { return "email:" + std::string(email); }

  static dht::HttpResponse failure(std::error_code error) {
    if (error == dht::Errc::precondition_failed) return {.status = 409, .body = "The id or the address is taken.\n"};
    const std::string message = error.message() + "\n";
    if (error == dht::Errc::access_denied) return {.status = 403, .body = message};
    if (error == dht::Errc::too_large) return {.status = 413, .body = message};
    return {.status = error == dht::Errc::outcome_unknown ? 504U : 503U, .body = message};
  }

  dht::TypedMirror<bool> blocked_;
};
