// libdht/doc/openapi.json describes the paths, methods and roles that the router has.
#include <algorithm>
#include <fstream>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "routes/routes.h"

namespace dhtd::testing::openapi {
namespace {

using Json = nlohmann::json;
using Operations = std::set<std::string>;

/// Only nodes and dht::Client use the upgrades, and `*` is no path.
constexpr std::string_view kUndescribedRoutes[] = {"/dht/peer", "/dht/client", "*"};

/// OPTIONS is missing, because every path takes it.
constexpr std::pair<http::Method, std::string_view> kMethodNames[] = {
    {http::Method::get, "get"},   {http::Method::head, "head"},  {http::Method::put, "put"},
    {http::Method::post, "post"}, {http::Method::del, "delete"}, {http::Method::patch, "patch"}};

Json read_description() {
  std::ifstream file("libdht/doc/openapi.json");  // run the test in the repository's root
  REQUIRE(file.is_open());
  return Json::parse(file);
}

/// Calls `visit` with the path, the method and the description of each operation.
void for_each_operation(const Json& description, const auto& visit) {
  for (const auto& path : description.at("paths").items()) {
    for (const auto& field : path.value().items()) {
      if (field.key() != "parameters") visit(path.key(), field.key(), field.value());
    }
  }
}

std::string operation_text(std::string_view method, std::string_view path, std::string_view role) {
  return std::string(method).append(" ").append(path).append(" for ").append(role);
}

Operations described_operations() {
  Operations operations;
  for_each_operation(
      read_description(), [&](const std::string& path, const std::string& method, const Json& operation) {
        // The router knows `/kv/{key}` as the prefix `/kv/`.
        operations.insert(
            operation_text(method, path.substr(0, path.find('{')), operation.at("x-role").get<std::string>()));
      });
  return operations;
}

Operations routed_operations() {
  Operations operations;
  for (const Route& route : all_routes()) {
    if (std::ranges::contains(kUndescribedRoutes, route.path)) continue;
    for (const auto& [method, name] : kMethodNames) {
      if (route.methods.takes(method))
        operations.insert(operation_text(name, route.path, to_string(route.role_for(method))));
    }
  }
  return operations;
}

void check_references(const Json& description, const Json& part) {
  if (!part.is_structured()) return;
  if (part.contains("$ref")) {
    const auto reference = part.at("$ref").get<std::string>();
    CAPTURE(reference);
    CHECK(description.contains(Json::json_pointer(reference.substr(1))));
  }
  for (const Json& child : part)
    check_references(description, child);
}

TEST_CASE("openapi.json describes each method of each route, with its role") {
  const Operations described = described_operations();
  for (const std::string& operation : routed_operations()) {
    CAPTURE(operation);
    CHECK(described.contains(operation));
  }
}

TEST_CASE("the router has each operation of openapi.json, with its role") {
  const Operations routed = routed_operations();
  for (const std::string& operation : described_operations()) {
    CAPTURE(operation);
    CHECK(routed.contains(operation));
  }
}

TEST_CASE("the routes that openapi.json leaves out exist") {
  for (const std::string_view path : kUndescribedRoutes) {
    CAPTURE(std::string(path));
    CHECK(&find_route(path) != &kNoRoute);
  }
}

TEST_CASE("openapi.json switches authentication off for exactly the operations that need no role") {
  for_each_operation(read_description(), [](const std::string& path, const std::string& method, const Json& operation) {
    CAPTURE(path);
    CAPTURE(method);
    const bool needs_no_role = operation.at("x-role").get<std::string>() == to_string(access::Role::nobody);
    const bool is_open = operation.contains("security") && operation.at("security").empty();
    CHECK(is_open == needs_no_role);
  });
}

TEST_CASE("each reference in openapi.json has a target") {
  const Json description = read_description();
  check_references(description, description);
}

}  // namespace
}  // namespace dhtd::testing::openapi
