#include "routes/entries/key_listing.h"

#include <utility>

#include "http/target.h"
#include "routes/table_errors.h"

namespace dhtd {

void KeyListSource::next(http::BodyPieceHandler handler) {
  account_.table().list(
      cursor_, {.with_values = false, .only_own = true, .deadline = admin_.deadline()},
      [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
        if (error) return handler({.failure = describe_table_error(error, admin_)});
        for (const dht::ListedEntry& listed : page.entries) {
          http::append_listed_key(lines_, listed.key);
          lines_.append("\r\n");
        }
        cursor_ = page.next;
        // With a prefix, filling a piece could take the whole table.
        if (cursor_ != 0 && account_.token().prefix.empty() && lines_.size() < kLeastPieceBytes)
          return next(std::move(handler));
        handler({.bytes = std::exchange(lines_, {}), .last = cursor_ == 0});  // may destroy this object
      });
}

}  // namespace dhtd
