#!/bin/sh
# Installs conda-forge's GCC 16 on a Debian that has an older one. Needs micromamba.
#
#   sh tests/install_gcc.sh DIRECTORY && PATH=DIRECTORY/bin:$PATH
#
# The compiler uses Debian's headers and libraries. Programs find its C++ library in DIRECTORY/conda/lib.
set -eu
[ $# -eq 1 ] || { echo 'usage: sh tests/install_gcc.sh DIRECTORY' >&2 && exit 2; }
command -v micromamba >/dev/null ||
  { echo 'Nothing was installed, because micromamba is missing. See https://mamba.readthedocs.io' >&2 && exit 1; }
mkdir -p "$1/bin"
prefix=$(realpath -- "$1")
machine=$(uname -m)
debian=$machine-linux-gnu

micromamba create --quiet --yes --prefix "$prefix/conda" --override-channels --channel conda-forge gxx=16 </dev/null
# With conda's own C library in its search path, the compiler would not link Debian's libraries.
rm -r "${prefix:?}/conda/$machine-conda-linux-gnu/sysroot"
for program in cc gcc c++ g++; do
  cat >"$prefix/bin/$program" <<END
#!/bin/sh
exec '$prefix/conda/bin/$program' --sysroot=/ -idirafter /usr/include/$debian -B/usr/lib/$debian "\$@"
END
  chmod +x "$prefix/bin/$program"
done
