// SqliteDatabase: the part of SQLite's C API that sqlite_storage.h needs. Each error throws std::runtime_error.
//
// Thread rule: one call at a time, which includes the use of its rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include <sqlite3.h>

class SqliteDatabase {
 public:
  /// The result of a query. Call `next` before each row.
  class Rows {
   public:
    Rows(const SqliteDatabase& database, sqlite3_stmt* statement)
        : database_(database), statement_(statement, sqlite3_reset) {}

    bool next() { return database_.check(sqlite3_step(statement_.get())) == SQLITE_ROW; }
    bool is_null(int column) const { return sqlite3_column_type(statement_.get(), column) == SQLITE_NULL; }
    std::uint64_t number(int column) const {
      return static_cast<std::uint64_t>(sqlite3_column_int64(statement_.get(), column));
    }
    std::string bytes(int column) const {
      const auto* const data = static_cast<const char*>(sqlite3_column_blob(statement_.get(), column));
      // A null pointer is an empty blob, or a lack of memory.
      if (data == nullptr) database_.check(sqlite3_errcode(database_.connection_.get()));
      return {data, data + sqlite3_column_bytes(statement_.get(), column)};
    }

   private:
    const SqliteDatabase& database_;
    std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> statement_;
  };

  /// Opens or creates the file. The destructor rolls an open transaction back.
  explicit SqliteDatabase(const std::filesystem::path& file) : name_(file.string()) {
    sqlite3* connection = nullptr;
    const int code = sqlite3_open(name_.c_str(), &connection);
    connection_.reset(connection);
    check(code);
  }

  /// `sql` is a string literal with a `?` for each argument. Strings are bound as blobs, and must outlive the rows.
  Rows query(const char* sql, const auto&... arguments) {
    sqlite3_stmt* const statement = prepared(sql);
    [[maybe_unused]] int index = 0;
    (check(bind(statement, ++index, arguments)), ...);
    return {*this, statement};
  }
  void run(const char* sql, const auto&... arguments) { query(sql, arguments...).next(); }
  void run_script(const char* sql) { check(sqlite3_exec(connection_.get(), sql, nullptr, nullptr, nullptr)); }
  bool is_in_transaction() const { return sqlite3_get_autocommit(connection_.get()) == 0; }

 private:
  struct Closer {
    void operator()(sqlite3* connection) const { sqlite3_close(connection); }
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };

  int check(int code) const {
    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return code;
    throw std::runtime_error("SQLite cannot use " + name_ + ": " + sqlite3_errmsg(connection_.get()));
  }

  sqlite3_stmt* prepared(const char* sql) {
    auto& known = statements_[sql];
    if (!known) {
      sqlite3_stmt* statement = nullptr;
      check(sqlite3_prepare_v2(connection_.get(), sql, -1, &statement, nullptr));
      known.reset(statement);
    }
    return known.get();
  }

  static int bind(sqlite3_stmt* statement, int index, std::optional<std::uint64_t> number) {
    return number ? sqlite3_bind_int64(statement, index, static_cast<sqlite3_int64>(*number))
                  : sqlite3_bind_null(statement, index);
  }
  static int bind(sqlite3_stmt* statement, int index, std::string_view bytes) {
    // An empty view may have a null pointer, which SQLite would store as NULL.
    return sqlite3_bind_blob64(statement, index, bytes.empty() ? "" : bytes.data(), bytes.size(), SQLITE_STATIC);
  }

  std::string name_;
  std::unique_ptr<sqlite3, Closer> connection_;
  std::map<const char*, std::unique_ptr<sqlite3_stmt, Closer>> statements_;
};
