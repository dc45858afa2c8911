#!/bin/sh
# Installs conda-forge's GCC 16 on a Debian that has an older one. Needs micromamba.
#
#   sh tests/install_gcc.sh DIRECTORY && PATH=DIRECTORY/bin:$PATH
#
# The compiler uses Debian's headers and libraries. Programs find its C++ library in DIRECTORY/lib.
set -eu
[ $# -eq 1 ] || { echo 'usage: sh tests/install_gcc.sh DIRECTORY' >&2 && exit 2; }
command -v micromamba >/dev/null ||
  { echo 'Nothing was installed, because micromamba is missing. See https://mamba.readthedocs.io' >&2 && exit 1; }
mkdir -p "$1/bin" "$1/lib"
prefix=$(realpath -- "$1")
machine=$(uname -m)
debian=$machine-linux-gnu

micromamba create --quiet --yes --prefix "$prefix/conda" --override-channels --channel conda-forge gxx=16 </dev/null
# Otherwise programs would get conda's C library and zlib in place of Debian's.
rm -r "${prefix:?}/conda/$machine-conda-linux-gnu/sysroot" "$prefix"/conda/lib/gcc/*/*/*specs
ln -sf "$prefix"/conda/lib/libstdc++.so.6 "$prefix"/conda/lib/libgcc_s.so.1 "$prefix"/conda/lib/lib*san.so.? "$prefix/lib"
printf '*link:\n+ -rpath %s\n' "$prefix/lib" >"$prefix/specs"
ln -sf "$prefix"/conda/bin/gcc-ar "$prefix"/conda/bin/gcc-nm "$prefix"/conda/bin/gcc-ranlib "$prefix/bin"

# wrap NAME COMMAND
wrap() {
  printf '#!/bin/sh\nexec %s "$@"\n' "$2" >"$prefix/bin/$1"
  chmod +x "$prefix/bin/$1"
}

for program in cc gcc c++ g++; do
  wrap "$program" "env LIBRARY_PATH=\"\${LIBRARY_PATH:+\$LIBRARY_PATH:}/usr/lib/$debian\" '$prefix/conda/bin/$program' \
--sysroot=/ -idirafter /usr/include/$debian -specs='$prefix/specs'"
done

# The clang of the tests must use the same C++ library.
library=--gcc-install-dir=$(dirname -- "$("$prefix/bin/gcc" -print-libgcc-file-name)")
printf '"%s"\n' "$library" "-Wl,-rpath,$prefix/lib" >"$prefix/clang.cfg"
for program in clang-22 clang++-22; do wrap "$program" "/usr/bin/$program --config='$prefix/clang.cfg'"; done
wrap clang-tidy-22 "/usr/bin/clang-tidy-22 --extra-arg='$library'"
