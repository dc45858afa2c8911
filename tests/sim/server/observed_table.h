// ObservedTable: counts the transactions of a server's clients. No reply shows the attempts of a blocked client, or
// that an element was given back.
#pragma once

#include <span>
#include <utility>

#include <dht/table_decorator.h>

#include "model/sequences/edit_kinds.h"
#include "observations.h"

namespace sim::server {

class ObservedTable final : public dht::TableDecorator {
 public:
  ObservedTable(dht::Table& table, Observations& seen) : TableDecorator(table), seen_(seen) {}

 private:
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    ++seen_.transactions;
    const bool is_one_edit = steps.size() == 1 && steps.front().action == dht::TransactionStep::Action::edit;
    if (is_one_edit && dht::base::is_edit(steps.front().value, dht::base::ListEdit::restore))
      seen_.reach("restored_element");
    return TableDecorator::do_transact(steps, options, std::move(handler));
  }

  Observations& seen_;
};

}  // namespace sim::server
