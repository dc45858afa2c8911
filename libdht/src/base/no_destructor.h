// NoDestructor: holds a static object that is never destroyed.
//
// A program may use a table in the destructor of a global object, and the table's threads run until then. By that time
// the statics that were made later are destroyed. So no static or thread-local object of a library has a destructor.
//
// Thread rule: the object is constant.
#pragma once

#include <array>
#include <cstddef>
#include <new>
#include <utility>

namespace dht::base {

template <typename T>
class NoDestructor {
 public:
  NoDestructor() : object_(new (space_.data()) T{}) {}
  explicit NoDestructor(T object) : object_(new (space_.data()) T(std::move(object))) {}
  ~NoDestructor() = default;
  NoDestructor(const NoDestructor&) = delete;
  NoDestructor& operator=(const NoDestructor&) = delete;

  const T& operator*() const noexcept { return *object_; }

 private:
  alignas(T) std::array<std::byte, sizeof(T)> space_{};
  const T* object_;
};

}  // namespace dht::base
