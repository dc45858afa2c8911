// TcpTransport with a cluster secret and TLS.
#include <doctest/doctest.h>

#include <dht/gnutls.h>

#include "net/secret_proof.h"
#include "raw_stream.h"
#include "tcp_world.h"

namespace dht::testing {
namespace {

constexpr std::string_view kOldSecret = "the old secret of the cluster";
constexpr std::string_view kNewSecret = "the new secret of the cluster";

std::shared_ptr<HmacSecret> secret_of(std::string_view text) { return std::make_shared<HmacSecret>(text); }

struct SecuredPair {
  SecuredPair(const PeerSecurity& of_opener, const PeerSecurity& of_acceptor)
      : opener(with(of_opener), contract::kAnna), acceptor(with(of_acceptor), contract::kBert) {}

  TcpWorld& with(const PeerSecurity& security) {
    world.security = security;
    return world;
  }
  /// Returns no error if the frame arrives, otherwise the reason why the connection broke.
  std::error_code send() {
    acceptor.heard.events.clear();
    opener.transport().send(acceptor.peer(), Lane::request, {5, "frame"});
    REQUIRE(
        world.run_until([&] { return acceptor.heard.count(Event::Kind::request) + opener.heard.events.size() > 0; }));
    return opener.heard.events.empty() ? std::error_code() : opener.heard.events.front().reason;
  }
  void check_denied(std::string_view reason) {
    CHECK(send() == Errc::access_denied);
    CHECK(acceptor.heard.events.empty());
    CHECK_MESSAGE(
        std::ranges::any_of(world.log, [&](const std::string& line) { return line.find(reason) != std::string::npos; }),
        world.log.back());
  }

  TcpWorld world;
  Party opener;
  Party acceptor;
};

TEST_CASE("TCP with a secret and TLS keeps the contract of a transport") {
  TcpWorld world;
  world.security = {.secret = secret_of(kOldSecret),
                    .tls = make_tls_context(make_development_certificate({"localhost"}))};
  check_transport_contract(world);
}

TEST_CASE("without the secret nobody is a peer, whatever its certificate") {
  const auto tls = make_tls_context(make_development_certificate({"localhost"}));
  const PeerSecurity member{.secret = secret_of(kOldSecret), .insecure = true, .tls = tls};
  SecuredPair({.tls = tls}, member).check_denied("the connecting node has none");
  SecuredPair(member, {.tls = tls}).check_denied("the accepting node has none");
  SecuredPair({.secret = secret_of(kNewSecret), .tls = tls}, member).check_denied("another cluster secret");
}

TEST_CASE("an acceptor cannot send the opener's proof back") {
  struct Mirror : ClusterSecret {
    std::string prove(std::string_view) const override { return seen; }
    bool verify(std::string_view, std::string_view proof) const override {
      seen = proof;
      return true;
    }
    mutable std::string seen;
  };
  CHECK(SecuredPair({.secret = secret_of(kOldSecret)}, {.secret = std::make_shared<Mirror>()}).send() ==
        Errc::access_denied);
}

TEST_CASE("a proof is valid only for its own connection") {
  const HmacSecret secret(kOldSecret);
  const std::string proof =
      *net::SecretProof(secret, wire::Side::opener, {"hello", "reply", "tls"}).own_proof_if_changed();
  const auto is_valid_for = [&](const wire::Transcript& transcript) {
    net::SecretProof acceptor(secret, wire::Side::acceptor, transcript);
    acceptor.set_peer_proof(proof);
    return acceptor.is_peer_proven();
  };
  CHECK(is_valid_for({"hello", "reply", "tls"}));
  CHECK_FALSE(is_valid_for({"other", "reply", "tls"}));
  CHECK_FALSE(is_valid_for({"hello", "other", "tls"}));
  CHECK_FALSE(is_valid_for({"hello", "reply", "other"}));
  CHECK_FALSE(is_valid_for({"hell", "oreply", "tls"}));
}

TEST_CASE("a connection outlives a change of the secret only if both nodes know the new one") {
  struct CountingSecret : ClusterSecret {
    std::string prove(std::string_view message) const override { return inner.prove(message); }
    bool verify(std::string_view message, std::string_view proof) const override {
      ++checks;
      return inner.verify(message, proof);
    }
    HmacSecret inner{kOldSecret};
    mutable int checks = 0;
  };
  const auto first = std::make_shared<CountingSecret>();
  const auto second = secret_of(kOldSecret);
  SecuredPair pair({.secret = first}, {.secret = second});
  const auto survives = [&] {
    first->checks = 0;
    REQUIRE(pair.world.run_until([&] { return first->checks >= 10 || !pair.opener.heard.events.empty(); }));
    return !pair.send();
  };
  REQUIRE_FALSE(pair.send());
  for (const std::string_view further : {kOldSecret, std::string_view()}) {
    for (HmacSecret* secret : {&first->inner, second.get()}) {
      secret->set(kNewSecret, further);
      CHECK(survives());
    }
  }
  second->set(kOldSecret);
  CHECK_FALSE(survives());
}

TEST_CASE("a peer's certificate must be valid, for its name, and of the authority") {
  const auto valid = make_tls_context(make_development_certificate({"localhost"}));
  const auto other = make_tls_context(make_development_certificate({"elsewhere", "10.0.0.1"}));
  const auto expired = make_tls_context(make_development_certificate({"localhost"}, -std::chrono::hours(1)));
  CHECK_FALSE(SecuredPair({.tls = valid}, {.tls = valid}).send());
  SecuredPair({.tls = expired}, {.tls = expired}).check_denied("has expired");
  SecuredPair({.tls = other}, {.tls = other}).check_denied("is not for localhost");
  SecuredPair({.tls = other, .is_tls_optional = true}, {.tls = valid, .is_tls_optional = true}).check_denied("issuer");
}

TEST_CASE("only a node with optional TLS talks to one without TLS") {
  const PeerSecurity required{.tls = make_tls_context(make_development_certificate({"localhost"}))};
  const PeerSecurity optional{.tls = required.tls, .is_tls_optional = true};
  for (const PeerSecurity& other : {PeerSecurity{}, required}) {
    CHECK_FALSE(SecuredPair(optional, other).send());
    CHECK_FALSE(SecuredPair(other, optional).send());
  }
  SecuredPair(required, {}).check_denied("did not answer with TLS");
  SecuredPair({}, required).check_denied("requires TLS");
}

TEST_CASE("credentials that cannot be used leave the former ones in place") {
  const TlsCredentials good = make_development_certificate({"localhost"});
  const TlsCredentials expired = make_development_certificate({"localhost"}, -std::chrono::hours(1));
  const auto tls = make_tls_context(good);
  for (const TlsCredentials& bad : {expired,
                                    {good.certificate, expired.key},
                                    {good.certificate.substr(0, 200), good.key},
                                    {good.certificate, good.key, "text"},
                                    {}})
    CHECK_THROWS_AS(tls->replace(bad), std::invalid_argument);
  CHECK_FALSE(SecuredPair({.tls = tls}, {.tls = tls}).send());
}

TEST_CASE("TLS takes any number of records with data, however they are split, and few without") {
  const auto tls = make_tls_context(make_development_certificate({"localhost"}));
  const auto client = tls->connect({"localhost"});
  const auto server = tls->accept();
  const std::string hello = client->output().substr(5);
  std::string received;
  for (int i = 0; i < 100; ++i) {
    client->encrypt("x");
    for (const char byte : std::exchange(client->output(), {}))
      server->decrypt({&byte, 1}, received);
    client->decrypt(std::exchange(server->output(), {}), received);
  }
  CHECK(received == std::string(100, 'x'));

  const auto flooded = tls->accept();
  for (std::size_t at = 0; at + 4 < hello.size(); at += 4)
    flooded->decrypt(std::string{kTlsFirstByte, 3, 3, 0, 4} + hello.substr(at, 4), received);
  CHECK(flooded->failure() == "too many records have no data");
}

TEST_CASE("a client's unencrypted alert blames the certificate only if it says so") {
  const auto tls = make_tls_context(make_development_certificate({"localhost"}));
  const auto after_alert = [&](char level, char description) {
    auto server = tls->accept();
    std::string received;
    server->decrypt(tls->connect({"localhost"})->output() + std::string{0x15, 3, 3, 0, 2, level, description},
                    received);
    return server;
  };
  constexpr char kCloseNotify = 0;
  constexpr char kUnknownAuthority = 48;
  constexpr char kInternalError = 80;
  CHECK(after_alert(1, kCloseNotify)->state() == TlsSession::State::handshake);
  CHECK(after_alert(2, kUnknownAuthority)->failure().ends_with("the client does not trust this node's certificate"));
  CHECK(after_alert(2, kInternalError)->failure() == "the other side reports: Internal error");
}

TEST_CASE("a node can see that a large reply would fill the connection") {
  SecuredPair pair({}, {});
  REQUIRE_FALSE(pair.send());
  const LinkId link = pair.acceptor.heard.events.front().link.link;
  const std::string half(TcpWorld::kMaxQueueBytes / 2, 'v');
  Transport& transport = pair.acceptor.transport();
  CHECK(transport.has_room_for_reply(link, 10 * half.size()));
  REQUIRE_FALSE(transport.reply(link, {5, half}));
  CHECK_FALSE(transport.has_room_for_reply(link, half.size()));
  CHECK(transport.has_room_for_reply(link, 1000));
}

TEST_CASE("connections that prove nothing displace each other, and no peer") {
  SecuredPair pair({.secret = secret_of(kOldSecret)}, {.secret = secret_of(kOldSecret)});
  REQUIRE_FALSE(pair.send());
  std::vector<std::shared_ptr<RawStream>> silent;
  while (silent.size() <= pair.world.options().max_unauthenticated)
    silent.push_back(RawStream::connect(pair.world.loop, pair.acceptor.identity.address));
  REQUIRE(pair.world.run_until([&] { return silent.front()->closed; }));
  CHECK(pair.world.log.empty());  // a time-out would be logged
  CHECK_FALSE(pair.send());
}

}  // namespace
}  // namespace dht::testing
