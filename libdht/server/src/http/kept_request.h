// KeptRequest: a request with its own copy of its bytes, so that it can be handled after the input has gone.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "http/request.h"

namespace dhtd::http {

class KeptRequest {
 public:
  explicit KeptRequest(const Request& request) : request_(request), body_(request.take_body()) {
    std::size_t bytes = 0;
    for_each_view([&bytes](std::string_view view) { bytes += view.size(); });
    head_.reserve(bytes);  // so that the views stay valid
    for_each_view([this](std::string_view& view) {
      const std::size_t begin = head_.size();
      view = std::string_view(head_.append(view)).substr(begin);
    });
    request_.body = body_;
    request_.body_copy = &body_;
  }
  KeptRequest(const KeptRequest&) = delete;
  KeptRequest& operator=(const KeptRequest&) = delete;

  const Request& get() const noexcept { return request_; }

 private:
  void for_each_view(auto visit) {
    visit(request_.path);
    visit(request_.query);
    visit(request_.header_lines);
    for (std::size_t i = 0; i < kFields; ++i) {
      if (request_.field(static_cast<Field>(i))) visit(request_.fields.at(i));
    }
  }

  Request request_;
  std::string head_;
  std::string body_;
};

}  // namespace dhtd::http
