#include "replica/primary/abort_cause.h"

#include <string>
#include <utility>

#include "base/no_destructor.h"

namespace dht::replica {
namespace {

class AbortCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "dht transaction"; }
  std::string message(int code) const override {
    return code == std::to_underlying(AbortCause::try_again) ? "the attempt was aborted"
                                                             : "the home has stopped serving";
  }
};

}  // namespace

std::error_code make_error_code(AbortCause cause) noexcept {
  static const base::NoDestructor<AbortCategory> kCategory;
  return {std::to_underlying(cause), *kCategory};
}

}  // namespace dht::replica
